// `keelson course`: runs the course's test configs against a replica in any language, and grades the results.
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { Command, Option } from "commander";
import { printableCopy, shellWords } from "../../base/index.ts";
import { formatRun, formatSummary, REPORT_FORMATS } from "../../course/report/index.ts";
import {
  type CourseCampaignOptions,
  killAllReplicas,
  type LoadedCourseConfig,
  ProgressDisplay,
  planRuns,
  type ReplicaCommand,
  type ReportedRun,
  type RunResult,
  runCampaign,
  seedsFrom,
} from "../../course/runner/index.ts";
import { wantsColors, writeStderr, writeStdout } from "../../platform/terminal/index.ts";
import { failWhenOutputIsClosed } from "../closed-output.ts";
import { integer } from "../flags.ts";
import { manualPage, packageVersion, programName } from "../package.ts";
import { shardBaseOption, shardOption } from "../shard-flags.ts";
import { showSite, tracesIn } from "../site/index.ts";
import { requireTraceOutput } from "../traced-run.ts";
import { loadConfigs } from "./course-configs.ts";
import { type CourseShardFlags, openShard, recordResult, requireShardable } from "./course-shard.ts";
import { findReplica, replicaOption } from "./find-replica.ts";
import { reportOption, requireDirectory, requireReportOutputs } from "./report-flag.ts";

interface CourseOptions extends CourseShardFlags {
  readonly replica?: string;
  readonly jobs: number;
  readonly trace?: string;
}

/** The options of `runConfigs`. */
interface RunOptions extends Partial<CourseOptions>, Pick<CourseCampaignOptions, "display" | "isDue" | "onResult"> {
  readonly out: string;
}

type ViewedRun = Pick<ReportedRun, "passed" | "directory">;

/** The command `keelson course`. */
export function courseCommand(): Command {
  return new Command("course")
    .description(
      "Runs the course's tests: starts replicas, simulates their clients and network, and grades the results. " +
        "Specify each test config as a file or as the name of one of the course's 17 configs, such as crash-3. Use " +
        "`all` to run all 17.",
    )
    .argument("<configs...>", "configs to run: files, names, or all")
    .addOption(replicaOption())
    .option("--seed <number>", "seed of the first run (default: the config's seed, or a random seed)", integer(SEEDS))
    .option("--repeat <count>", "runs per config, with consecutive seeds", integer({ from: 1, to: 10_000 }), 1)
    .option(
      "--jobs <count>",
      "number of tests to run in parallel; use 1 to measure latency",
      integer({ from: 1, to: 64 }),
      1,
    )
    .addOption(reportOption())
    .option("--resume", "skip the runs that are already recorded in --report json=FILE")
    .addOption(shardOption("runs"))
    .addOption(shardBaseOption())
    .option("--trace <file>", "write a trace of every message and event; one file per run")
    .option("--out <directory>", "directory for logs and results", "runs")
    .option("--view", "open the trace viewer in the browser after the tests finish")
    .option("--lenient", "queue messages for a replica that has not sent hello yet, instead of failing the test")
    .addOption(new Option("--strict", "turn off --lenient; this is the default behavior").conflicts("lenient"))
    .addHelpText("after", HELP)
    .action(async (configs: readonly string[], options: CourseOptions) => runCourse(configs, options));
}

/** The range of --seed. */
export const SEEDS = { from: 0, to: 999_999_999_999 };

const HELP = `
The course is Northeastern University's CS 3700 or CS 4730. If your replica is not
finished yet, use \`keelson course steps\` to test one rule at a time.

Each run creates a directory runs/CONFIG-SEED with result.json, one log per replica,
and the merged log run.log. To read the merged log in columns, run
\`keelson course log DIRECTORY\`. The seed determines the requests, crashes, partitions
and lost messages. The report of a failed run ends with a diagnosis, in which
unproven causes are marked as guesses.

With several runs, --trace inserts -CONFIG-SEED before the extension. A name that
ends with .gz is compressed. Replicas are not sandboxed: they run as your user.

Exit status: 0 all runs passed, 1 at least one failed, 2 invalid flags or configs,
3 a bug in Keelson
Documentation: ${manualPage("course/course-runner")}`;

async function runCourse(names: readonly string[], options: CourseOptions): Promise<void> {
  const { report: reports = [] } = options;
  const configs = loadConfigs(names);
  requireShardable(options, configs);
  const { command } = findReplica(options.replica);
  requireDirectory("--out", options.out);
  requireReportOutputs(reports, { json: "a report of keelson course" });
  if (options.trace !== undefined) requireTraceOutput(options.trace);
  const shard = openShard(options, { configs, replica: command.text });
  killReplicasOnSignals();
  failWhenOutputIsClosed();
  if (options.replica === undefined) writeStderr(`Testing ${command.text}\n`);
  const total = shard === undefined ? configs.length * options.repeat : shard.size - shard.results.length;
  const display = new ProgressDisplay(process.stderr, { total });
  const newResults = await runConfigs(configs, command, {
    ...options,
    display,
    isDue: shard && ((run) => shard.isDue(run)),
    onResult: shard && ((result) => recordResult(shard, result, options)),
  }).finally(() => display.close());
  const results = shard?.results ?? newResults;
  printResults(results);
  for (const { format, file } of reports) {
    // A shard has written its own JSON report.
    if (shard === undefined || format !== "json") writeFileSync(file, REPORT_FORMATS[format](results));
  }
  await finishRuns(results, options);
}

/** Prints one run in full, or a summary of several. */
export function printResults(results: readonly ReportedRun[]): void {
  const colors = wantsColors(process.stdout, process.env);
  const printableResults = printableCopy(results);
  const [only] = printableResults;
  const noRunsMessage = "This shard has no runs: there are more shards than runs.";
  const text = results.length > 1 ? formatSummary(printableResults, { colors }) : only && formatRun(only, { colors });
  writeStdout(`${text ?? noRunsMessage}\n`, { colors });
}

/** Sets the exit status. With --view, opens the trace viewer; otherwise prints the viewer command if a run failed. */
export async function finishRuns(results: readonly ViewedRun[], { view }: Pick<CourseOptions, "view">): Promise<void> {
  const failed = results.filter(({ passed }) => !passed);
  process.exitCode ||= failed.length > 0 ? 1 : 0;
  const traces = (runs: readonly ViewedRun[]) => tracesIn(runs.map(({ directory }) => directory));
  const failedFirst = [...failed, ...results.filter(({ passed }) => passed)];
  if (view === true) return showSite({ page: "trace.html", files: traces(failedFirst), open: true });
  const [first] = traces(failed);
  if (first === undefined) return;
  writeStdout(`\nSee why: ${programName()} trace view ${shellWords([first])}\n`);
  writeStdout("With --view, runs open in the browser when they end.\n");
}

/** Runs the configs. --seed overrides a config's own seed. */
export async function runConfigs(
  configs: readonly LoadedCourseConfig[],
  command: ReplicaCommand,
  { seed, repeat = 1, jobs = 1, out, trace, lenient = false, display, isDue, onResult }: RunOptions,
): Promise<readonly RunResult[]> {
  const randomSeed = randomInt(1_000_000_000);
  const campaign = {
    plan: configs.map((loaded) => ({
      ...loaded,
      seeds: seedsFrom(seed ?? loaded.config.seed ?? randomSeed, repeat),
    })),
    command,
    jobs,
    outDirectory: out,
    traceFile: trace,
    strict: !lenient,
    program: programName(),
    producer: `keelson ${packageVersion()}`,
    display,
    isDue,
    onResult,
  };
  // With several runs, the names of the traces contain the seeds.
  for (const { traceFile } of planRuns(campaign)) if (traceFile !== undefined) requireTraceOutput(traceFile);
  return runCampaign(campaign);
}

/** Kills all replicas when this process exits or is interrupted. */
export function killReplicasOnSignals(): void {
  process.on("exit", killAllReplicas);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.once(signal, () => {
      killAllReplicas();
      writeStderr("\nkeelson: interrupted\n");
      // The handler has been removed, so re-raising the signal terminates the process with the usual exit status.
      process.kill(process.pid, signal);
    });
  }
}
