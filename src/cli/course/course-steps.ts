// `keelson course steps`: tests a replica one rule at a time, in implementation order.
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { Command, Option } from "commander";
import { didYouMean, shellWords, similarNames } from "../../base/index.ts";
import { formatTotals, STEP_REPORT_FORMATS, untestedLines } from "../../course/report/index.ts";
import { isCompleted, runSteps, STEPS, type Step, type StepResult, stepsFor } from "../../course/steps/index.ts";
import { writeStdout } from "../../platform/terminal/index.ts";
import { failWhenOutputIsClosed } from "../closed-output.ts";
import { ConfigError, integer } from "../flags.ts";
import { manualPage, packageVersion, programName } from "../package.ts";
import { Checklist } from "./checklist.ts";
import { finishRuns, killReplicasOnSignals, SEEDS } from "./course.ts";
import { findReplica, replicaOption } from "./find-replica.ts";
import { type ReportRequest, reportOption, requireDirectory, requireReportOutputs } from "./report-flag.ts";

interface StepsFlags {
  readonly replica?: string;
  readonly protocol: "course" | "maelstrom";
  readonly continue?: boolean;
  readonly report?: readonly ReportRequest[];
  readonly view?: boolean;
  readonly seed?: number;
  readonly jobs: number;
  readonly out: string;
}

/** The command `keelson course steps`. */
export function courseStepsCommand(): Command {
  return new Command("steps")
    .description(
      "Tests your replica one Raft rule at a time, in the order in which you would implement the rules. Each " +
        "step starts five new replicas and sets up one test scenario. The first failing step tells you what to " +
        "implement next.",
    )
    .argument("[names...]", "steps to run (default: all)")
    .addOption(replicaOption())
    .addOption(
      new Option(
        "--protocol <name>",
        "protocol that the replica uses; choose maelstrom for a lin-kv node on stdin and stdout",
      )
        .choices(["course", "maelstrom"])
        .default("course"),
    )
    .option("--continue", "run the remaining steps after a failure")
    .addOption(reportOption())
    .option("--view", "open the trace viewer in the browser after the tests finish")
    .option("--seed <number>", "random seed for choosing keys and replicas (default: random)", integer(SEEDS))
    .option(
      "--jobs <count>",
      "number of steps to run in parallel; retries always run one at a time",
      integer({ from: 1, to: 64 }),
      2,
    )
    .option("--out <directory>", "directory for logs and results", "runs")
    .addHelpText("after", HELP)
    .action((names: readonly string[], flags: StepsFlags) => run(names, flags));
}

const HELP = `
Steps:
${STEPS.map(({ name, summary }) => `  ${name.padEnd(19)}${summary}`).join("\n")}

A step can pass only if the tester confirms that the scenario occurred. If the
scenario does not occur even after retrying, the step is reported as "not staged",
which is neither a pass nor a failure.

Exit status: 0 no step failed, 1 a step failed or no step passed, 2 invalid flags
Documentation: ${manualPage("course/course-steps")}
Testing a Maelstrom node: ${manualPage("course/maelstrom")}`;

async function run(names: readonly string[], flags: StepsFlags): Promise<void> {
  const { report: reports = [], protocol } = flags;
  const isCourse = protocol === "course";
  const steps = selectSteps(names, stepsFor(isCourse ? {} : { protocol }));
  if (!isCourse && flags.replica === undefined)
    throw new ConfigError(`--protocol ${protocol} needs your node's command, such as --replica "python3 raft.py"`);
  const { command } = findReplica(flags.replica);
  requireDirectory("--out", flags.out);
  requireReportOutputs(reports, { json: "a report of keelson course steps" });
  killReplicasOnSignals();
  failWhenOutputIsClosed();
  const seed = String(flags.seed ?? randomInt(1_000_000_000));
  writeStdout(`Testing ${command.text}\n`);
  const checklist = new Checklist(steps);
  const replayFlags = [...(isCourse ? [] : ["--protocol", protocol]), "--seed", seed, "--replica", command.text];
  const results = await runSteps(steps, {
    command,
    seed,
    outDirectory: flags.out,
    jobs: flags.jobs,
    continues: flags.continue ?? false,
    producer: `keelson ${packageVersion()}`,
    replayOf: ({ name }) => `${programName()} ${shellWords(["course", "steps", name, ...replayFlags])}`,
    observe: (event, context) => checklist.observe(event, context),
    onResult: (result) => checklist.add(result),
  }).finally(() => checklist.close());
  for (const { format, file } of reports)
    writeFileSync(file, STEP_REPORT_FORMATS[format]({ replica: command.text, seed, steps: results }));
  await finishSteps(results, flags);
}

/** Returns the named steps in catalogue order. Throws ConfigError for an unknown name. */
function selectSteps(names: readonly string[], steps: readonly Step[]): readonly Step[] {
  const known = steps.map(({ name }) => name);
  const unknown = names.find((name) => name !== "all" && !known.includes(name));
  if (unknown !== undefined) {
    const isFile = /[./]/.test(unknown);
    const fallbackHint = isFile
      ? `; quote a command of several words, as in --replica "python3 kv.py"`
      : `; the steps are ${known.join(", ")}`;
    const hint = didYouMean(similarNames(unknown, known)) || fallbackHint;
    throw new ConfigError(`there is no step "${unknown}"${hint}`);
  }
  return names.length === 0 || names.includes("all") ? steps : steps.filter(({ name }) => names.includes(name));
}

async function finishSteps(results: readonly StepResult[], { view = false }: StepsFlags): Promise<void> {
  const decidedResults = results.filter(isCompleted);
  const hasSkipped = results.some(({ verdict }) => verdict === "not-run");
  writeStdout(`\n${formatTotals(results)}${hasSkipped ? " With --continue, all steps run." : ""}\n`);
  for (const line of untestedLines(results)) writeStdout(`${line}\n`);
  if (!decidedResults.some(({ verdict }) => verdict === "passed")) process.exitCode = 1;
  if (decidedResults.length === 0) return;
  const runs = decidedResults.map(({ verdict, attempt }) => ({
    passed: verdict !== "failed",
    directory: attempt.directory,
  }));
  await finishRuns(runs, { view });
}
