// `keelson shrink`: minimizes a failing seed to a scenario file.
import { writeFileSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Command } from "commander";
import { messageOf, shellWords } from "../../../base/index.ts";
import { SEED_MAX } from "../../../lab/campaign/index.ts";
import {
  type FailureMatch,
  generateSettings,
  type Scenario,
  type SeedReport,
  type ShrinkProgress,
  scenarioOf,
  shrinkStepwise,
  simulateSeed,
} from "../../../lab/simulator/index.ts";
import { formatScenarioFile, parseScenarioFile } from "../../../lab/simulator/scenario-file/index.ts";
import { hasScenarios } from "../../../lab/systems/index.ts";
import { StatusLines, writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { ConfigError, integer } from "../../flags.ts";
import { requireOutput } from "../../output-file.ts";
import { packageVersion, programName } from "../../package.ts";
import { type SystemFlag, systemOption } from "../simulate/options.ts";
import { ruleMeaningLines } from "../simulate/rule-meaning.ts";

interface ShrinkFlags {
  readonly seed: number;
  readonly out: string;
  readonly system: SystemFlag;
  readonly replicas?: number;
  readonly oracle?: boolean;
  readonly seconds: number;
}

/** The command `keelson shrink`. */
export function shrinkCommand(): Command {
  const command = new Command("shrink");
  command.on("option:output", (file: string) => command.setOptionValueWithSource("out", file, "cli"));
  return command
    .description(
      "Reduces the simulation of a failing seed to a minimal scenario file that fails in the same way. Run the " +
        "file with keelson replay.",
    )
    .requiredOption("--seed <number>", "failing seed", integer({ from: 0, to: SEED_MAX }))
    .requiredOption("-o, --out <file>", "scenario file to write")
    .option("--output <file>", "same as --out")
    .addOption(systemOption("system under test; only core and members can be reduced to scenario files"))
    .option("--replicas <count>", "cluster size, as given to keelson simulate", integer({ from: 1, to: 9 }))
    .option(
      "--oracle",
      "accept a violation of any rule that the same checker (oracle) enforces (default: the same rule only)",
    )
    .option(
      "--seconds <number>",
      "stop starting new replays after this many seconds",
      integer({ from: 1, to: 86_400 }),
      60,
    )
    .addHelpText("after", HELP)
    .action(async (flags: ShrinkFlags) => shrinkSeed(flags));
}

const HELP = `
Example, for a SEED that keelson simulate has reported as failed:
  keelson shrink --seed "$SEED" -o failure.scenario
  keelson replay failure.scenario

Ctrl-C stops the search and writes the smallest scenario found so far.

Exit status: 0 scenario written, 1 the seed fails but its replay does not, 2 invalid flags
or a seed that does not fail, 3 time limit reached and scenario written, 130 interrupted and
scenario written`;

async function shrinkSeed(flags: ShrinkFlags): Promise<void> {
  const seed = String(flags.seed);
  if (!hasScenarios(flags.system)) {
    throw new ConfigError(
      `--system ${flags.system} has no scenario files, so its seeds can't be shrunk; see the run with ${programName()} simulate --system ${flags.system} --seed ${seed} --view`,
    );
  }
  requireOutput(flags.out, { flag: "--out", kinds: ["a scenario"] });
  const settings = generateSettings(seed, { system: flags.system, voters: flags.replicas });
  const report = simulateSeed(seed, { settings, record: true });
  if (report.violation === undefined)
    throw new ConfigError(
      `--seed ${seed}: this seed does not fail; give one that keelson simulate reports as failed, with the same --system and --replicas`,
    );
  writeStderr(`keelson: seed ${seed} breaks ${report.violation.oracle}: ${report.violation.rule}\n`);
  for (const line of ruleMeaningLines(report.violation.rule)) writeStderr(`${line}\n`);
  const { last, how } = await shrinkUntilStopped(scenarioOf(report), flags);
  if (last === undefined) {
    writeStdout(`seed ${seed} fails, but replaying its decisions does not; no scenario written\n`);
    process.exitCode = 1;
    return;
  }
  writeOutput(flags.out, scenarioFileText(last, report));
  const { best, replays } = last;
  writeStdout(
    `${flags.out}: ${best.decisions.length} decisions of ${report.decisions?.length ?? 0}, ${best.settings.nodes.length} replicas of ` +
      `${settings.nodes.length}, after ${replays} replays (${how})\n  ${programName()} replay ${shellWords([flags.out])}\n`,
  );
  process.exitCode = { "fully minimized": 0, "time limit reached": 3, interrupted: 130 }[how];
}

type StopReason = "fully minimized" | "time limit reached" | "interrupted";

/** Yields to the event loop between replays, for signals and the progress line. */
async function shrinkUntilStopped(
  start: Scenario,
  { oracle, seconds }: ShrinkFlags,
): Promise<{ last: ShrinkProgress | undefined; how: StopReason }> {
  const same: FailureMatch = oracle === true ? "oracle" : "rule";
  const deadlineMs = performance.now() + seconds * 1000;
  const interrupted = { value: false };
  const interrupt = () => {
    interrupted.value = true;
  };
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  const status = new StatusLines(process.stderr);
  let latest: ShrinkProgress | undefined;
  status.showPeriodically(() => (latest === undefined ? [] : [formatShrinking(latest)]));
  try {
    for (const steps = shrinkStepwise(start, { same }); ;) {
      const { done, value } = steps.next();
      if (done === true) return { last: value, how: "fully minimized" };
      latest = value;
      await nextTurn();
      if (interrupted.value) return { last: value, how: "interrupted" };
      if (performance.now() >= deadlineMs) return { last: value, how: "time limit reached" };
    }
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
    status.close();
  }
}

function formatShrinking({ stage, replays, best }: ShrinkProgress): string {
  return `${best.decisions.length} decisions, ${best.settings.nodes.length} replicas; ${replays} replays; trying ${stage}`;
}

function scenarioFileText({ best, violation }: ShrinkProgress, { seed }: SeedReport): string {
  const { oracle, rule, detail } = violation;
  const remarks = [
    `Shrunk from seed ${seed}. ${oracle}: ${rule}`,
    ...detail.split("\n"),
    "",
    "keelson replay runs this file; lines like these are comments.",
  ];
  const text = formatScenarioFile({ scenario: best, expect: { oracle, rule } }, { keelson: packageVersion(), remarks });
  parseScenarioFile(text, "the scenario");
  return text;
}

function writeOutput(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    throw new ConfigError(`--out ${file}: ${messageOf(error)}`);
  }
}
