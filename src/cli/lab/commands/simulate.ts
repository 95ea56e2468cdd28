// `keelson simulate`: runs a batch of seeds, a single seed, or an exhaustive search.
import { randomInt } from "node:crypto";
import { existsSync, statSync, writeFileSync } from "node:fs";
import os from "node:os";
import { Command, InvalidArgumentError } from "commander";
import { messageOf, printableCopy, shellWords } from "../../../base/index.ts";
import type { CourseConfig } from "../../../course/runner/index.ts";
import {
  buildCampaignReport,
  Campaign,
  type CampaignState,
  type Job,
  kindOfSystem,
  readReportToResume,
  reportedJob,
  requireNoUnfinishedCampaign,
  resumeStateOf,
  SEED_MAX,
  type SeedRange,
  seedsOfShard,
} from "../../../lab/campaign/index.ts";
import { provenanceOf, writeReportFile } from "../../../lab/shards/index.ts";
import type { SearchBounds } from "../../../lab/simulator/index.ts";
import { StatusLines, wantsColors, writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { loadConfigs } from "../../course/course-configs.ts";
import { ConfigError, integer, type ValueParser } from "../../flags.ts";
import { requireOutput } from "../../output-file.ts";
import { manualPage, PACKAGE_ROOT, packageVersion, programName } from "../../package.ts";
import { type ShardFlags, shardBaseOption, shardOf, shardOption } from "../../shard-flags.ts";
import { viewRun } from "../../site/index.ts";
import { DEFAULT_BOUNDS, formatExhaustive, parseBounds, runExhaustive } from "../simulate/exhaustive.ts";
import {
  explainClusterSeed,
  formatClusterSeed,
  formatConfigSeed,
  runClusterSeed,
  runConfigSeed,
} from "../simulate/one-seed.ts";
import { parseSeedRange, type SystemFlag, systemOption } from "../simulate/options.ts";
import { formatProgress } from "../simulate/progress.ts";
import { formatCampaign, formatFailure } from "../simulate/summary.ts";
import { WORKER_PATH } from "../simulate/worker-path.ts";

interface SimulateFlags extends ShardFlags {
  readonly system: SystemFlag;
  readonly exhaustive?: SearchBounds | true;
  readonly config?: readonly string[];
  readonly seeds?: SeedRange;
  readonly minutes?: number;
  readonly seed?: number;
  readonly trace?: string;
  readonly view?: boolean;
  readonly replicas?: number;
  readonly twice?: boolean;
  readonly jobs: number;
  readonly stopOnFailure?: boolean;
  readonly limit: number;
  readonly report?: string;
  readonly resume?: boolean;
  readonly json?: boolean;
}

/** The range if neither --seeds nor --minutes is given. */
const DEFAULT_SEEDS: SeedRange = { from: 1, to: 100 };

/** The command `keelson simulate`. */
export function simulateCommand(): Command {
  return new Command("simulate")
    .description(
      "Runs deterministic simulation tests in virtual time. Each random seed determines a cluster and its " +
        "faults, and every response is checked.\n\nBy default, the simulator tests the Raft core. --system members " +
        "tests complete members, including the log, store, leases and watches. --system full adds the API and the " +
        "client. --system join tests --initial-cluster-state=auto. --config runs the course's test configs against " +
        "the bundled replica and prints the distribution of scores.",
    )
    .option("--seeds <range>", "range of seeds, such as 1..1000 (default: 1..100)", parseSeedRange)
    .option(
      "--minutes <number>",
      "stop starting new runs after this many minutes; without --seeds, the first seed is random",
      parseMinutes,
    )
    .option(
      "--seed <number>",
      "run one seed and print its outcome and counters; --trace and --view show its events",
      integer({ from: 0, to: SEED_MAX }),
    )
    .option("--trace <file>", "with --seed, write a trace, which is gzipped if the name ends with .gz")
    .option("--view", "with --seed, open the run in the trace viewer")
    .addOption(
      systemOption(
        "system under test: the Raft core, complete members, members with the API and client, or automatic joining",
      ),
    )
    .option(
      "--exhaustive [bounds]",
      "explore every ordering of a bounded number of events in the Raft core, instead of using seeds",
      parseBounds,
    )
    .option("--config <configs...>", "run the course's test configs instead: files, names, or all")
    .option("--replicas <count>", "cluster size (default: determined by the seed)", integer({ from: 1, to: 9 }))
    .option("--twice", "run each seed twice and fail if the traces differ")
    .option("--jobs <count>", "number of worker processes", integer({ from: 1, to: 256 }), os.availableParallelism())
    .option("--stop-on-failure", "stop at the first failing seed")
    .option("--limit <seconds>", "fail any run that exceeds this time limit", integer({ from: 1, to: 86_400 }), 300)
    .option("--report <file>", "write the result as JSON, periodically and at the end")
    .option("--resume", "skip the seeds that are already recorded in the --report file")
    .addOption(shardOption("seeds"))
    .addOption(shardBaseOption())
    .option("--json", "print the result as JSON")
    .addHelpText("after", HELP)
    .action(async (flags: SimulateFlags) => {
      requireShardable(flags);
      validateFlags(flags);
      if (flags.exhaustive !== undefined) return runExhaustiveSearch(flags.exhaustive, flags);
      const job = createJob(flags);
      if (flags.seed === undefined) await runCampaign(job, flags);
      else if (flags.view === true) await viewOne(job, String(flags.seed), flags);
      else await runOne(job, String(flags.seed), flags);
    });
}

const HELP = `
Examples:
  keelson simulate --seeds 1..10000              run many seeds on all cores
  keelson simulate --minutes 10                  run new seeds for ten minutes
  keelson simulate --seed 17 --trace t.jsonl.gz  trace one seed
  keelson simulate --seed 17 --view              open one run in the browser
  keelson simulate --seeds 1..1000 --twice       check for determinism
  keelson simulate --system members --seeds 1..1000
  keelson simulate --system full --seeds 1..100
  keelson simulate --system join --seeds 1..1000
  keelson simulate --exhaustive timeouts=2,proposals=1,crashes=0
  keelson simulate --config configs/advanced-4.json --seeds 1..1000
  keelson simulate --seeds 1..100000 --report r.json --resume
  keelson simulate --seeds 1..100000 --shard 2/4 --report 2.json --resume

The simulator continues after a seed fails. Press Ctrl-C to stop early and print
the results so far.

Exit status: 0 no failures, 1 a seed failed, 2 invalid flags or configs,
3 --minutes ended an exhaustive search, 130 interrupted
Documentation: ${manualPage("lab/simulator")}`;

function validateFlags(flags: SimulateFlags): void {
  const { system, exhaustive, seed, seeds, minutes: limit, trace, config, replicas, report, resume } = flags;
  if (seed !== undefined && seeds !== undefined) throw new ConfigError("--seed and --seeds are mutually exclusive");
  if (seed !== undefined && limit !== undefined) throw new ConfigError("--seed and --minutes are mutually exclusive");
  if (seed !== undefined && report !== undefined)
    throw new ConfigError("--report is for --seeds; with a single --seed, use --json");
  if (trace !== undefined && seed === undefined) throw new ConfigError("--trace needs --seed: it traces one run");
  if (flags.view === true && seed === undefined) throw new ConfigError("--view needs --seed: it shows one run");
  if (system !== "core" && config !== undefined)
    throw new ConfigError(`--config and --system ${system} are mutually exclusive`);
  const others = { seed, seeds, trace, config, replicas, report };
  const other = Object.entries(others).find(([, value]) => value !== undefined)?.[0];
  if (exhaustive !== undefined && (other !== undefined || system !== "core"))
    throw new ConfigError(`--exhaustive and --${other ?? `system ${system}`} are mutually exclusive`);
  if (config !== undefined && replicas !== undefined) {
    throw new ConfigError("--replicas cannot be used with --config, which sets the number of replicas");
  }
  if (resume === true && report === undefined)
    throw new ConfigError("--resume needs --report: the file to resume from");
}

function requireShardable(flags: SimulateFlags): void {
  if (shardOf(flags) === undefined) return;
  const conflictError = (flag: string, why: string) =>
    new ConfigError(`--shard and ${flag} are mutually exclusive: ${why}`);
  if (flags.seed !== undefined) throw conflictError("--seed", "shards divide a range; give --seeds");
  if (flags.exhaustive !== undefined) throw conflictError("--exhaustive", "the search has no seeds to divide");
  if (flags.minutes !== undefined) throw conflictError("--minutes", "a shard must run all its seeds to be merged");
  if (flags.stopOnFailure === true)
    throw conflictError("--stop-on-failure", "a shard must run all its seeds to be merged");
}

function createJob({ system, config, replicas, twice = false }: SimulateFlags): Job<CourseConfig> {
  if (config !== undefined) return { kind: "course", configs: loadConfigs(config), twice };
  return { kind: kindOfSystem(system), twice, ...(replicas !== undefined && { replicas }) };
}

async function viewOne(job: Job<CourseConfig>, seed: string, flags: SimulateFlags): Promise<void> {
  await viewRun({ name: `seed-${seed}`, trace: flags.trace, run: (trace) => runOne(job, seed, { ...flags, trace }) });
}

async function runOne(job: Job<CourseConfig>, seed: string, { trace, json }: SimulateFlags): Promise<void> {
  const colors = wantsColors(process.stdout, process.env);
  if (job.kind !== "course") {
    const report = await runClusterSeed(job, seed, trace);
    const text = json
      ? toJson({ seed, ...report })
      : formatClusterSeed(report, { seed, job, colors, program: programName() });
    const explanation = json || report.failure === undefined ? undefined : await explainClusterSeed(job, seed);
    finish(explanation === undefined ? text : `${text}\n\n${explanation}`, report.failure !== undefined);
  } else {
    if (trace !== undefined && job.configs.length > 1)
      throw new ConfigError("--trace needs a single config: it traces one run");
    const runs = job.configs.map((loaded) => runConfigSeed(loaded, seed, trace));
    const text = json ? toJson(runs) : runs.map((run) => formatConfigSeed(run, { colors })).join("\n\n");
    finish(
      text,
      runs.some(({ passed }) => !passed),
    );
  }
}

async function runExhaustiveSearch(
  requestedBounds: SearchBounds | true,
  { minutes: limit, json }: SimulateFlags,
): Promise<void> {
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort()).once("SIGTERM", () => stop.abort());
  const searchBounds = requestedBounds === true ? DEFAULT_BOUNDS : requestedBounds;
  const report = await runExhaustive(searchBounds, {
    signal: stop.signal,
    ...(limit !== undefined && { limitMs: limit * 60_000 }),
  });
  const stopStatus = stop.signal.aborted ? 130 : 3;
  finish(
    json ? toJson(report) : formatExhaustive(report),
    report.violation !== undefined,
    report.isComplete ? 0 : stopStatus,
  );
}

async function runCampaign(job: Job, flags: SimulateFlags): Promise<void> {
  const { report: file, json } = flags;
  if (file !== undefined) prepareReport(file, flags);
  const seeds = chooseSeeds(flags);
  const shard = shardOf(flags);
  const origin = {
    command: `keelson ${shellWords(process.argv.slice(2))}`,
    provenance: provenanceOf({ root: PACKAGE_ROOT, version: packageVersion() }),
    job: reportedJob(job),
    ...(shard && { shard: { ...shard, seeds, limitSeconds: flags.limit } }),
  };
  const previousReport = flags.resume && file !== undefined ? readReportToResume(file, origin) : undefined;
  const metadata = { ...origin, startedAt: previousReport?.startedAt ?? new Date().toISOString() };
  const checkpoint = (state: CampaignState) => {
    try {
      // A pipe gets only the final report.
      if (file === undefined || statSync(file, { throwIfNoEntry: false })?.isFile() === false) return;
      writeReportFile(file, buildCampaignReport(state, metadata));
    } catch (error) {
      writeStderr(`keelson: warning: cannot write --report ${file}: ${messageOf(error)}\n`);
    }
  };
  const outputOptions = { program: programName() };
  const status = new StatusLines(process.stderr);
  const campaign = new Campaign({
    program: WORKER_PATH,
    job,
    seeds: shard === undefined ? seeds : seedsOfShard(seeds, shard),
    jobs: flags.jobs,
    ...(flags.minutes !== undefined && { limitMs: flags.minutes * 60_000 }),
    taskLimitMs: flags.limit * 1000,
    stopOnFailure: flags.stopOnFailure ?? false,
    ...(previousReport && { earlier: resumeStateOf(previousReport) }),
    onFailure: (failed) =>
      status.print(formatFailure(failed, { ...outputOptions, job, colors: wantsColors(process.stderr, process.env) })),
    checkpoint,
  });
  const signal = interruptOnSignals(campaign);
  status.showPeriodically(() => [formatProgress(campaign.progress, status.width)]);
  const state = await campaign.run().finally(() => status.close());
  const report = buildCampaignReport(state, metadata);
  try {
    // Write the report before printing, because a closed pipe exits the process. Unlike a failed checkpoint, a failure
    // here is fatal.
    if (file !== undefined) writeReportFile(file, report);
  } finally {
    const colors = wantsColors(process.stdout, process.env);
    // A scheduler must restart an interrupted shard, even if one of its seeds has failed.
    const isFailed = !report.passed && (shard === undefined || signal.status === 0);
    finish(
      json ? toJson(report) : formatCampaign(printableCopy(report), { ...outputOptions, colors }),
      isFailed,
      signal.status,
    );
  }
}

/** Without a range, `--minutes` starts at a random seed, so that each invocation explores new seeds. */
function chooseSeeds({ seeds, minutes: limit }: SimulateFlags): SeedRange {
  if (seeds !== undefined) return seeds;
  if (limit === undefined) return DEFAULT_SEEDS;
  const from = randomInt(1_000_000_000);
  writeStderr(`keelson: starting at seed ${from}\n`);
  return { from, to: SEED_MAX };
}

/** The first signal stops the batch and keeps its result; a second one kills the process. */
function interruptOnSignals(campaign: Campaign): { readonly status: number } {
  const exit = { status: 0 };
  for (const [signal, number] of [
    ["SIGINT", 2],
    ["SIGTERM", 15],
    ["SIGHUP", 1],
  ] as const) {
    process.once(signal, () => {
      exit.status = 128 + number;
      campaign.interrupt();
    });
  }
  return exit;
}

function finish(text: string, failed: boolean, stopStatus = 0): void {
  writeStdout(`${text}\n`, { colors: wantsColors(process.stdout, process.env) });
  process.exitCode = failed ? 1 : stopStatus;
}

/** Checks the report's path. The empty file tells `keelson merge` of a shard that is killed before its first result. */
function prepareReport(file: string, { resume }: SimulateFlags): void {
  requireOutput(file, { flag: "--report", kinds: ["a report of keelson simulate"], createsDirectory: true });
  if (resume !== true) requireNoUnfinishedCampaign(file);
  if (!existsSync(file)) writeFileSync(file, "");
}

function toJson(value: unknown): string {
  return JSON.stringify(value, null, 2);
}

/** Parses a number of minutes, which may be fractional. */
const parseMinutes: ValueParser<number> = (text) => {
  const value = Number(text);
  if (text.trim() === "" || !(value > 0 && value <= 100_000)) {
    throw new InvalidArgumentError("Allowed: minutes, more than 0, at most 100000.");
  }
  return value;
};
