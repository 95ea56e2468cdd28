// Builds, resumes and merges the JSON reports of course shards.
//
// Real processes have nondeterministic timing, so results differ between executions. Merging guarantees only that the
// shards together contain the same runs as the unsharded command, each exactly once and in the same order. All reports
// and summaries are computed from that list.
import { printable } from "../../base/index.ts";
import {
  checkedReport,
  hasContent,
  mergeError,
  type Origin,
  type Provenance,
  ReportError,
  type ReportFile,
  readReportFile,
  requireEveryShard,
  requireResumable,
  requireSameOrigin,
  type Shard,
  shardRange,
} from "../../lab/shards/index.ts";
import { type FileDigests, type ProjectFiles, SOURCE_NAME } from "../runner/processes/project-files.ts";
import type { ReportedRun } from "../runner/result/result.ts";
import { JSON_FORMAT, type JsonReport, jsonReportOf } from "./json.ts";
import { JSON_FIELDS } from "./json-schema.ts";

/** A shard and the settings of the full command. --resume without --shard is treated as shard 1 of 1. */
export interface CourseShard extends Shard {
  readonly provenance: Provenance;
  /** The command as the user gave it, and a digest of the files that it names. */
  readonly replica: { readonly command: string; readonly digest: string };
  /** The files of the replica's project. Absent up to release 0.8. */
  readonly files?: FileDigests | undefined;
  readonly lenient: boolean;
  /** The configs of all shards. Each runs with `repeat` seeds from `seed` on. */
  readonly configs: readonly { readonly name: string; readonly digest: string; readonly seed: number }[];
  readonly repeat: number;
}

/** The report of a shard. `passed` is false until it has all its runs. */
export interface ShardReport extends JsonReport {
  readonly shard?: CourseShard;
}

type RunName = Pick<ReportedRun, "config" | "seed">;

/** Tracks the pending runs and the results of one shard. */
export class ShardRuns {
  readonly #shard: CourseShard;
  /** In the order of the plan; undefined until the run has finished. */
  readonly #results: Map<string, ReportedRun | undefined>;
  /** Undefined if the shard was read from a report. */
  readonly #project: ProjectFiles | undefined;

  constructor(shard: CourseShard, project?: ProjectFiles) {
    this.#shard = shard;
    this.#project = project;
    const { configs, repeat } = shard;
    const { start, end } = shardRange(shard, configs.length * repeat);
    const all = configs.flatMap(({ name, seed }) =>
      Array.from({ length: repeat }, (_, at) => keyOf({ config: name, seed: String(seed + at) })),
    );
    this.#results = new Map(all.slice(start, end).map((key) => [key, undefined]));
  }

  /** The number of runs, finished or not. */
  get size(): number {
    return this.#results.size;
  }

  get results(): readonly ReportedRun[] {
    return [...this.#results.values()].filter((result) => result !== undefined);
  }

  get report(): ShardReport {
    const report = jsonReportOf(this.results);
    const shard = { ...this.#shard, ...(this.#project && { files: this.#project.digests }) };
    return { ...report, passed: report.passed && report.runs.length === this.size, shard };
  }

  /** Whether the run belongs to this shard and has no result yet. */
  isDue(run: RunName): boolean {
    return this.#results.has(keyOf(run)) && this.#results.get(keyOf(run)) === undefined;
  }

  add(result: ReportedRun): void {
    this.#results.set(keyOf(result), result);
  }

  /** Adds the result of a run that has just ended. */
  finish(result: ReportedRun): void {
    this.#project?.runEnded();
    this.add(result);
  }

  /** Loads earlier results from `file`, if any. Throws ReportError if their build, settings, replica or runs do not match. */
  resume(file: string): void {
    if (!hasContent(file)) return;
    const { report } = asCourseReport(readReportFile(file));
    if (report.shard === undefined)
      throw new ReportError(`--resume: ${file} was written without --shard or --resume; use another --report file`);
    requireResumable({ file, ...originOf(report.shard) }, originOf(this.#shard));
    const changed = report.runs.length === 0 ? undefined : this.#project?.resume(report.shard.files ?? {});
    if (changed !== undefined)
      throw new ReportError(
        `--resume: ${printable(changed)} has changed since ${file} was written; delete that report`,
      );
    this.addReport({ file, report });
  }

  /** Adds a report's runs. Throws ReportError if a run already has a result or belongs to another shard. */
  addReport({ file, report }: ReportFile<JsonReport>): void {
    for (const run of report.runs) {
      if (!this.isDue(run))
        throw new ReportError(`${file} is damaged: ${keyOf(run)} is duplicated or belongs to another shard`);
      this.add(run);
    }
  }
}

/** Checks that a file holds a JSON report of `keelson course`. Throws ReportError. */
export function asCourseReport(reportFile: ReportFile): ReportFile<ShardReport> {
  return checkedReport<ShardReport>(reportFile, { ...JSON_FORMAT, fields: JSON_FIELDS });
}

/**
 * Returns the runs of all shards in their unsharded order. Throws ReportError unless every shard is present exactly
 * once, is complete, and has the same build and settings.
 */
export function mergeRuns(parts: readonly ReportFile<ShardReport>[]): readonly ReportedRun[] {
  const [first] = parts;
  if (parts.length === 1 && first !== undefined && first.report.shard === undefined) return first.report.runs;
  const shards = parts.map(({ file, report }) => {
    const { shard } = report;
    if (shard === undefined) throw mergeError(`${file} was written without --shard; pass only the shards' reports`);
    const runs = new ShardRuns(shard);
    runs.addReport({ file, report });
    return { file, ...originOf(shard), shard, results: runs.results, runs: report.runs.length, runsDue: runs.size };
  });
  requireSameOrigin(shards);
  requireSameFiles(shards);
  requireEveryShard(shards);
  return shards.toSorted((one, other) => one.shard.index - other.shard.index).flatMap(({ results }) => results);
}

/** Compares only the source files that two shards have in common, because each machine may build its own files. */
function requireSameFiles(shards: readonly { readonly file: string; readonly shard: CourseShard }[]): void {
  const seen = new Map<string, { readonly file: string; readonly digest: string }>();
  for (const { file, shard } of shards) {
    for (const [name, digest] of Object.entries(shard.files ?? {})) {
      if (!SOURCE_NAME.test(name)) continue;
      const first = seen.getOrInsert(name, { file, digest });
      if (first.digest !== digest)
        throw mergeError(`${first.file} and ${file} tested different versions of ${printable(name)}`);
    }
  }
}

function originOf(shard: CourseShard): Origin {
  const { provenance, replica, lenient, configs, repeat } = shard;
  const settings = {
    "--replica": JSON.stringify(replica.command),
    "the digest of the replica's files": replica.digest,
    "--lenient": lenient ? "on" : "off",
    "--repeat": String(repeat),
    "the list of configs": configs.map(({ name }) => name).join(" "),
    ...Object.fromEntries(configs.map(({ name, seed }) => [`the --seed of ${name}`, String(seed)])),
    ...Object.fromEntries(configs.map(({ name, digest }) => [`the digest of config ${name}`, digest])),
  };
  return { provenance, settings, shard };
}

function keyOf({ config, seed }: RunName): string {
  return `${config} seed ${seed}`;
}
