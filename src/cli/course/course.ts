// `keelson course`: runs configs of the course with replicas in any language, and judges them.
import { randomInt } from "node:crypto";
import { accessSync, constants, existsSync, mkdirSync, realpathSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { Command, InvalidArgumentError, Option } from "commander";
import { messageOf } from "../../base/index.ts";
import { formatRun, formatSummary, REPORT_FORMATS, type ReportFormat } from "../../course/report/index.ts";
import {
  buildReplica,
  type CourseDisplay,
  killAllReplicas,
  type LoadedCourseConfig,
  ProgressDisplay,
  type ReplicaCommand,
  RunDirectoryError,
  type RunResult,
  resolveReplica,
  runCampaign,
  seedsFrom,
} from "../../course/runner/index.ts";
import { wantsColors } from "../../platform/terminal/index.ts";
import { ConfigError, integer } from "../flags.ts";
import { manualPage, PACKAGE_ROOT, packageVersion, programName } from "../package.ts";
import { shellWords } from "../shell-words.ts";
import { showSite, tracesIn } from "../site/index.ts";
import { loadConfigs } from "./course-configs.ts";

interface ReportRequest {
  readonly format: ReportFormat;
  readonly file: string;
}

interface CourseOptions {
  readonly replica?: string;
  readonly seed?: number;
  readonly jobs: number;
  readonly repeat: number;
  readonly report?: readonly ReportRequest[];
  readonly trace?: string;
  readonly out: string;
  readonly lenient?: boolean;
  readonly view?: boolean;
}

/** The options of `makeRuns`. */
interface RunOptions extends Partial<CourseOptions> {
  readonly out: string;
  readonly display: CourseDisplay;
}

/** The command `keelson course`. */
export function courseCommand(): Command {
  return new Command("course")
    .description(
      "Runs the course's tests: starts replicas, simulates their clients and network, and grades the results.\n" +
        "A config is a file, the name of one of the course's 17 configs (crash-3), or `all`.",
    )
    .argument("<configs...>", "configs to run: files, names, or all")
    .option("--replica <command>", 'command that starts a replica, such as "python3 kv.py" (default: ./3700kvstore)')
    .option("--seed <number>", "seed of the first run (default: from the config, else random)", integer(SEEDS))
    .option("--repeat <count>", "runs per config, with consecutive seeds", integer({ from: 1, to: 10_000 }), 1)
    .option("--jobs <count>", "parallel runs; use 1 to measure latency", integer({ from: 1, to: 64 }), 1)
    .option("--report <format=file>", "write json=FILE, junit=FILE or gradescope=FILE; repeatable", addReport)
    .option("--trace <file>", "write a trace of every message and event; one file per run")
    .option("--out <directory>", "directory for logs and results", "runs")
    .option("--view", "show the runs in the browser when they have ended")
    .option("--lenient", "hold messages for a replica that has not said hello, instead of failing it")
    .addOption(new Option("--strict", "the opposite of --lenient, and the default").conflicts("lenient"))
    .addHelpText("after", HELP)
    .action(async (configs: readonly string[], options: CourseOptions) => runCourse(configs, options));
}

const SEEDS = { from: 0, to: 999_999_999_999 };

const HELP = `
Each run creates a directory runs/CONFIG-SEED with result.json, one log per replica,
and run.log, the merged output of all replicas. \`keelson course log DIRECTORY\` prints
it in columns. A seed determines requests, crashes, partitions and lost messages.
A report ends with what failed the run and why; guesses are marked as such.

Exit status: 0 all runs passed, 1 at least one failed, 2 invalid flags or configs
Configs, extra faults and verdicts: ${manualPage("course-runner")}`;

async function runCourse(names: readonly string[], options: CourseOptions): Promise<void> {
  const { report: reports = [] } = options;
  const configs = loadConfigs(names);
  const command = findReplica(options.replica);
  requireDirectory("--out", options.out);
  for (const { file } of reports) requireWritable("--report", file);
  if (options.trace !== undefined) requireWritable("--trace", options.trace);
  endReplicasOnSignals();
  const display = new ProgressDisplay(process.stderr, { total: configs.length * options.repeat });
  const results = await makeRuns(configs, command, { ...options, display }).finally(() => display.close());
  const colors = wantsColors(process.stdout, process.env);
  const [only] = results;
  const text =
    results.length === 1 && only !== undefined ? formatRun(only, { colors }) : formatSummary(results, { colors });
  process.stdout.write(`${text}\n`);
  for (const { format, file } of reports) writeFileSync(file, REPORT_FORMATS[format](results));
  await conclude(results, options);
}

/** Sets the exit status. Shows the runs in the browser, or after a failure offers to. */
export async function conclude(results: readonly RunResult[], { view }: Pick<CourseOptions, "view">): Promise<void> {
  const failed = results.filter(({ passed }) => !passed);
  if (failed.length > 0) process.exitCode = 1;
  const traces = (runs: readonly RunResult[]) => tracesIn(runs.map(({ directory }) => directory));
  const failedFirst = [...failed, ...results.filter(({ passed }) => passed)];
  if (view === true) return showSite({ page: "trace.html", files: traces(failedFirst), open: true });
  const [first] = traces(failed);
  if (first === undefined) return;
  process.stdout.write(`\nSee why: ${programName()} trace view ${shellWords([first])}\n`);
  process.stdout.write("With --view, runs open in the browser when they end.\n");
}

/** Runs the configs. --seed overrides a config's own seed. */
export async function makeRuns(
  configs: readonly LoadedCourseConfig[],
  command: ReplicaCommand,
  { seed, repeat = 1, jobs = 1, out, trace, lenient = false, display }: RunOptions,
): Promise<readonly RunResult[]> {
  const fallback = randomInt(1_000_000_000);
  try {
    return await runCampaign({
      plan: configs.map((loaded) => ({
        ...loaded,
        seeds: seedsFrom(seed ?? loaded.config.seed ?? fallback, repeat),
      })),
      command,
      jobs,
      outDirectory: out,
      traceFile: trace,
      strict: !lenient,
      program: programName(),
      producer: `keelson ${packageVersion()}`,
      display,
    });
  } catch (error) {
    throw error instanceof RunDirectoryError ? new ConfigError(error.message) : error;
  }
}

/** Resolves and builds the replica. The default is ./3700kvstore, as in the course, or else Keelson's own. */
export function findReplica(given: string | undefined): ReplicaCommand {
  const own = path.join(PACKAGE_ROOT, "3700kvstore");
  const resolved = resolveReplica(given ?? (existsSync("3700kvstore") ? "./3700kvstore" : own));
  const result = resolved.ok ? buildReplica(resolved.command) : resolved;
  if (!result.ok) throw new ConfigError(`--replica: ${result.problem}`);
  // Our own is a shell script that finds its files by itself.
  const isOwn = realpathSync(result.command.program) === realpathSync(own);
  return isOwn ? { ...result.command, project: undefined } : result.command;
}

function addReport(text: string, earlier: readonly ReportRequest[] = []): readonly ReportRequest[] {
  const [format = "", ...rest] = text.split("=");
  const file = rest.join("=");
  if (!isReportFormat(format) || file === "") {
    throw new InvalidArgumentError(`Allowed: ${Object.keys(REPORT_FORMATS).join("=FILE, ")}=FILE.`);
  }
  return [...earlier, { format, file }];
}

function isReportFormat(text: string): text is ReportFormat {
  return Object.hasOwn(REPORT_FORMATS, text);
}

/** Reports a bad path before the runs instead of after them. Creates missing directories. */
function requireWritable(flag: string, file: string): void {
  if (file === "") throw new ConfigError(`${flag}: the file has no name`);
  requireDirectory(`${flag} ${file}: directory`, path.dirname(path.resolve(file)));
  if (existsSync(file) && statSync(file).isDirectory()) throw new ConfigError(`${flag} ${file}: this is a directory`);
}

function requireDirectory(flag: string, directory: string): void {
  if (directory === "") throw new ConfigError(`${flag}: the directory has no name`);
  try {
    mkdirSync(directory, { recursive: true });
    accessSync(directory, constants.W_OK);
  } catch (error) {
    throw new ConfigError(`${flag} ${directory}: ${messageOf(error)}`);
  }
}

/** Kills all replicas when this process exits or is interrupted. */
export function endReplicasOnSignals(): void {
  process.on("exit", killAllReplicas);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.once(signal, () => {
      killAllReplicas();
      process.stderr.write("\nkeelson: interrupted\n");
      // With its handler gone, the signal ends the program, and the shell sees why.
      process.kill(process.pid, signal);
    });
  }
}
