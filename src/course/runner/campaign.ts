// Runs a campaign (a batch of test runs) on a student's replica: each config with each of its seeds, several at a time.
import { writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { shellWords } from "../../base/index.ts";
import type { TraceEvent } from "../../lab/trace/index.ts";
import type { CourseConfig } from "./config/config.ts";
import { ProcessRun } from "./processes/process-run.ts";
import type { ReplicaCommand } from "./processes/replica-command.ts";
import { RESULT_FILE } from "./processes/run-directory.ts";
import type { RunResult } from "./result/result.ts";

/** A config and its file path. */
export interface LoadedCourseConfig {
  readonly config: CourseConfig;
  readonly path: string;
}

/** A config with the seeds to run it with, one run each. */
export interface PlannedConfig extends LoadedCourseConfig {
  readonly seeds: readonly string[];
}

/** Parallel runs start this far apart. Starting many processes at once would starve them all in their first seconds. */
const STAGGER_MS = 700;

/** The options of `runCampaign`. */
export interface CourseCampaignOptions {
  readonly plan: readonly PlannedConfig[];
  readonly command: ReplicaCommand;
  /** The number of parallel runs. */
  readonly jobs: number;
  /** The parent directory of the runs' output directories. */
  readonly outDirectory: string;
  readonly traceFile?: string | undefined;
  /**
   * Whether a replica fails if it is sent a message before it has sent its "hello" message, as in the course's original
   * runner. Default: true.
   */
  readonly strict?: boolean | undefined;
  /** The command that starts Keelson, such as "npx keelson", for the commands that are printed for the user. */
  readonly program: string;
  /** The program and its version, for traces. */
  readonly producer: string;
  readonly display: CourseDisplay;
  /**
   * Selects the runs to execute, by config name and seed. The selection does not affect file names. Default: all runs.
   */
  readonly isDue?: ((run: Pick<RunResult, "config" | "seed">) => boolean) | undefined;
  /** Called as soon as a run has finished. */
  readonly onResult?: ((result: RunResult) => void) | undefined;
}

/** Displays a campaign's progress. */
export interface CourseDisplay {
  /** Receives every event of the runs, the replicas' output included. */
  observe?(event: TraceEvent): void;
  started(run: PlannedRun, live: ProcessRun): void;
  finished(run: PlannedRun, result: RunResult): void;
}

/** The parameters and output paths of one run. */
export interface PlannedRun {
  /** The config's name and the seed; unique within the campaign. */
  readonly name: string;
  readonly config: CourseConfig;
  readonly configPath: string;
  readonly seed: string;
  readonly directory: string;
  readonly traceFile: string | undefined;
  readonly replay: string;
  readonly logCommand: string;
}

/**
 * Executes the selected runs, and returns their results in plan order: by config, then by seed. If a run's directory is
 * unavailable, throws RunDirectoryError and starts no further runs.
 */
export async function runCampaign(options: CourseCampaignOptions): Promise<readonly RunResult[]> {
  const planned = planRuns(options).filter(
    ({ config, seed }) => options.isDue?.({ config: config.name, seed }) ?? true,
  );
  const results = new Map<PlannedRun, RunResult>();
  const waiting = [...planned];
  const worker = async (_: unknown, number: number) => {
    await sleep(number * STAGGER_MS);
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      try {
        results.set(next, await executeRun(next, options));
      } catch (error) {
        waiting.length = 0; // stops the other workers after their current runs
        throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(options.jobs, planned.length) }).map(worker));
  return planned.flatMap((run) => results.get(run) ?? []);
}

/** The seeds of `repeat` runs: first, first + 1, ... */
export function seedsFrom(first: number, repeat: number): string[] {
  return Array.from({ length: repeat }, (_, at) => String(first + at));
}

async function executeRun(
  run: PlannedRun,
  { command, strict, producer, display, onResult }: CourseCampaignOptions,
): Promise<RunResult> {
  const observe = (event: TraceEvent): void => display.observe?.(event);
  const live = new ProcessRun({ ...run, command, strict, producer, observe });
  display.started(run, live);
  const result = await live.run();
  writeFileSync(path.join(run.directory, RESULT_FILE), `${JSON.stringify(result, null, 2)}\n`);
  onResult?.(result);
  display.finished(run, result);
  return result;
}

/** Lists a campaign's runs with their output paths. */
export function planRuns({
  plan,
  command,
  strict = true,
  outDirectory,
  traceFile,
  program,
}: CourseCampaignOptions): PlannedRun[] {
  const names = new Set<string>();
  const isSingle = plan.length === 1 && plan[0]?.seeds.length === 1;
  return plan.flatMap(({ config, path: configPath, seeds }) =>
    seeds.map((seed) => {
      const name = reserveUniqueName(`${config.name}-${seed}`, names);
      const trace = traceFile === undefined || isSingle ? traceFile : withSuffix(traceFile, name);
      const replay = replayCommand(program, { configPath, seed, replica: command.text, strict });
      const directory = path.join(outDirectory, name);
      const logCommand = `${program} course log ${commandLine([directory])}`;
      return { name, config, configPath, seed, directory, traceFile: trace, replay, logCommand };
    }),
  );
}

function replayCommand(
  program: string,
  run: { configPath: string; seed: string; replica: string; strict: boolean },
): string {
  const words = ["course", run.configPath, "--seed", run.seed, "--replica", run.replica];
  if (!run.strict) words.push("--lenient");
  // `program` may be two words, "npx keelson", and is quoted already.
  return `${program} ${commandLine(words)}`;
}

/** Makes `name` unique among `names` with a numeric suffix if necessary, and adds the result to `names`. */
function reserveUniqueName(name: string, names: Set<string>): string {
  let candidate = name;
  for (let number = 2; names.has(candidate); number++) candidate = `${name}-${number}`;
  names.add(candidate);
  return candidate;
}

function withSuffix(file: string, suffix: string): string {
  const gzip = file.endsWith(".gz") ? ".gz" : "";
  const { dir, name, ext } = path.parse(file.slice(0, file.length - gzip.length));
  return path.join(dir, `${name}-${suffix}${ext}${gzip}`);
}

function commandLine(words: readonly string[]): string {
  return shellWords(words, { alsoQuote: /,/ });
}
