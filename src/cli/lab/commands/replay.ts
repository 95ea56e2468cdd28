// `keelson replay`: runs scenario files, prints their events, and checks their outcomes.
import path from "node:path";
import { Command } from "commander";
import { messageOf, printable, shellWords } from "../../../base/index.ts";
import { runScenario, type SeedReport } from "../../../lab/simulator/index.ts";
import {
  type ExpectedOutcome,
  isExpected,
  parseScenarioFile,
  type ScenarioFile,
} from "../../../lab/simulator/scenario-file/index.ts";
import { readTextFile } from "../../../platform/input/index.ts";
import { writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { ConfigError, existingFile } from "../../flags.ts";
import { manualPage } from "../../package.ts";
import { viewRun } from "../../site/index.ts";
import { traced } from "../../traced-run.ts";
import { outcomeText, ScenarioTranscript } from "../simulate/scenario-text.ts";
import { explainViolation } from "../trace/explained.ts";
import { rejectWrongKind } from "../wrong-kind.ts";

interface ReplayFlags {
  readonly trace?: string;
  readonly view?: boolean;
  readonly quiet?: boolean;
  readonly json?: boolean;
}

/** The command `keelson replay`. */
export function replayCommand(): Command {
  return new Command("replay")
    .description("Runs scenario files written by keelson shrink, prints their events, and checks their outcomes.")
    .argument("<files...>", "scenario files", collectFiles)
    .option("--trace <file>", "write a trace of a single scenario; gzipped if the name ends with .gz")
    .option("--view", "show a single scenario in the browser")
    .option("--quiet", "print only the outcome of each scenario")
    .option("--json", "print the results as JSON")
    .addHelpText("after", HELP)
    .action(async (files: readonly string[], flags: ReplayFlags) => {
      if (flags.view !== true) return replay(files, flags);
      if (files.length > 1) throw new ConfigError("--view needs a single scenario file");
      const name = path.parse(files[0] ?? "").name;
      await viewRun({ name, trace: flags.trace, run: (trace) => replay(files, { ...flags, trace }) });
    });
}

const HELP = `
Examples:
  keelson replay lost-vote.scenario                      print events and outcome
  keelson replay --trace t.jsonl lost-vote.scenario      then run: keelson trace print t.jsonl
  keelson replay --view lost-vote.scenario               open the run in the browser
  keelson replay --quiet test/replay/*.scenario          run regression tests

Exit status: 0 every scenario had its expected outcome, 1 at least one did not, 2 invalid flags or files
File format: ${manualPage("lab/simulator")}`;

function collectFiles(file: string, before: readonly string[] = []): readonly string[] {
  return [...before, existingFile(file)];
}

function replay(files: readonly string[], flags: ReplayFlags): void {
  if (flags.trace !== undefined && files.length > 1) throw new ConfigError("--trace needs a single scenario file");
  const loaded = files.map((file) => ({ file, ...readScenario(file) }));
  const results = loaded.map(({ file, scenario, expect }) => {
    const transcript = new ScenarioTranscript(scenario);
    const report = traced(flags.trace, (write) => {
      return runScenario(scenario, (event) => {
        transcript.add(event);
        write?.(event);
      });
    });
    const asExpected = isExpected(expect, report.violation);
    if (flags.json !== true) {
      const lines = flags.quiet === true ? [] : transcript.lines().map(printable);
      const isUnexplained = flags.quiet === true || report.violation === undefined;
      const explanation = isUnexplained ? undefined : explainViolation((observe) => runScenario(scenario, observe));
      const end = explanation === undefined ? [] : ["", explanation];
      writeStdout(`${[...lines, formatVerdict({ file, expect, report, asExpected }), ...end].join("\n")}\n`);
    }
    const { violation, virtualMs, traceHash } = report;
    return { file, expect, asExpected, ...(violation && { violation }), virtualMs, traceHash };
  });
  if (flags.json === true) writeStdout(`${JSON.stringify(results, null, 2)}\n`);
  if (results.some(({ asExpected }) => !asExpected)) process.exitCode = 1;
}

function formatVerdict(result: {
  file: string;
  expect: ExpectedOutcome;
  report: SeedReport;
  asExpected: boolean;
}): string {
  const { file, expect, report, asExpected } = result;
  const expected = expect === "passes" ? "no violation" : `${expect.oracle}: ${expect.rule}`;
  const status = asExpected ? "as expected" : `NOT AS EXPECTED (${expected})`;
  const isViolationGone = !asExpected && report.violation === undefined;
  const advice = isViolationGone ? '. If you have fixed the bug, set "expect" to "passes"' : "";
  return `${file}: ${status}: ${outcomeText(report)}${advice}`;
}

/** The playground saves its link in the first comment. Only the playground's build contains the injected bugs. */
const PLAYGROUND_BUG = /^\/\/ Playground: \S*&bug=([\w-]+)/;

function readScenario(file: string): ScenarioFile {
  rejectWrongKind(file, { noun: "a scenario", kinds: ["scenario"] });
  let text: string;
  try {
    text = readTextFile(file);
  } catch (error) {
    throw new ConfigError(`cannot read ${file}: ${messageOf(error)}`);
  }
  const parsed = parseScenarioFile(text, file);
  const bug = PLAYGROUND_BUG.exec(text)?.[1];
  if (bug !== undefined) {
    const advice = `to run it with the bug, use: keelson playground ${shellWords([file])}`;
    writeStderr(`keelson: warning: ${file} is replayed without its injected bug ${bug}; ${advice}\n`);
  }
  return parsed;
}
