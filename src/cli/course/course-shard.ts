// Implements --shard and --resume for `keelson course`. Selects the runs to execute, and rewrites the JSON report after
// each run.
import { readFileSync } from "node:fs";
import { ShardRuns } from "../../course/report/index.ts";
import {
  filesOfReplica,
  type LoadedCourseConfig,
  PROJECT_FILES_MAX,
  ProjectFiles,
  type RunResult,
} from "../../course/runner/index.ts";
import { digestOf, provenanceOf, writeReportFile } from "../../lab/shards/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { ConfigError } from "../flags.ts";
import { PACKAGE_ROOT, packageVersion } from "../package.ts";
import { type ShardFlags, shardOf } from "../shard-flags.ts";
import type { ReportRequest } from "./report-flag.ts";

/** The flags of `keelson course` that affect a shard. */
export interface CourseShardFlags extends ShardFlags {
  readonly resume?: boolean;
  readonly seed?: number;
  readonly repeat: number;
  readonly out: string;
  readonly report?: readonly ReportRequest[];
  readonly lenient?: boolean;
  readonly view?: boolean;
}

/** Throws ConfigError if a flag conflicts with --shard or --resume. */
export function requireShardable(flags: CourseShardFlags, configs: readonly LoadedCourseConfig[]): void {
  const { resume = false, report = [], view = false } = flags;
  const isShard = shardOf(flags) !== undefined;
  if (isShard && view)
    throw new ConfigError("--shard and --view are mutually exclusive; use keelson trace view afterwards");
  if (isShard && report.some(({ format }) => format === "gradescope")) {
    const advice = "use json=FILE here, and pass gradescope=FILE to keelson merge";
    throw new ConfigError(`--shard and --report gradescope are mutually exclusive: a grade needs all runs; ${advice}`);
  }
  if (resume && jsonReportFiles(flags).length !== 1)
    throw new ConfigError("--resume needs one --report json=FILE to read the completed runs from");
  if (isShard || resume) for (const loaded of configs) requireFirstSeed(loaded, flags);
}

/**
 * Returns the shard's runs, including earlier results if --resume is set. Returns undefined if neither --shard nor
 * --resume is set.
 */
export function openShard(
  flags: CourseShardFlags,
  { configs, replica }: { readonly configs: readonly LoadedCourseConfig[]; readonly replica: string },
): ShardRuns | undefined {
  const { resume = false, lenient = false, repeat } = flags;
  const shard = shardOf(flags) ?? (resume ? { index: 1, count: 1 } : undefined);
  if (shard === undefined) return undefined;
  const project = new ProjectFiles({ command: replica, outDirectory: flags.out });
  if (project.isIncomplete)
    writeStderr(`keelson: only the first ${PROJECT_FILES_MAX} files of this directory are checked for changes\n`);
  const runs = new ShardRuns(
    {
      ...shard,
      provenance: provenanceOf({ root: PACKAGE_ROOT, version: packageVersion() }),
      replica: { command: replica, digest: digestOf(filesOfReplica(replica).map((file) => readFileSync(file))) },
      lenient,
      configs: configs.map((loaded) => ({
        name: loaded.config.name,
        digest: digestOf([JSON.stringify(loaded.config)]),
        seed: requireFirstSeed(loaded, flags),
      })),
      repeat,
    },
    project,
  );
  if (resume) for (const file of jsonReportFiles(flags)) runs.resume(file);
  writeJsonReports(runs, flags);
  return runs;
}

/** Adds a result to the shard and its report. */
export function recordResult(runs: ShardRuns, result: RunResult, flags: CourseShardFlags): void {
  runs.finish(result);
  writeJsonReports(runs, flags);
}

function writeJsonReports(runs: ShardRuns, flags: CourseShardFlags): void {
  for (const file of jsonReportFiles(flags)) writeReportFile(file, runs.report);
}

/** Returns the first seed, which must be explicit: a random seed would differ between shards and after a restart. */
function requireFirstSeed({ config }: LoadedCourseConfig, { seed = config.seed, shard }: CourseShardFlags): number {
  if (seed !== undefined) return seed;
  const flag = shard === undefined ? "--resume" : "--shard";
  throw new ConfigError(`${flag} needs --seed: ${config.name} has no seed, and every invocation must use the same one`);
}

function jsonReportFiles({ report = [] }: CourseShardFlags): readonly string[] {
  return report.filter(({ format }) => format === "json").map(({ file }) => file);
}
