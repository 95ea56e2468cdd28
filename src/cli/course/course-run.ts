// `keelson course run`, which the package's `./run` script invokes. It has the same flags and output format as the
// course's simulator.
import path from "node:path";
import { Command } from "commander";
import { printableCopy } from "../../base/index.ts";
import {
  formatOriginalHeading,
  formatOriginalLine,
  formatOriginalRemarks,
  formatOriginalRow,
  formatOriginalRun,
} from "../../course/report/index.ts";
import type { CourseDisplay, RunResult } from "../../course/runner/index.ts";
import { wantsColors, writeStderr, writeStdout } from "../../platform/terminal/index.ts";
import { failWhenOutputIsClosed } from "../closed-output.ts";
import { finishRuns, killReplicasOnSignals, runConfigs } from "./course.ts";
import { COURSE_CONFIGS, loadConfigs } from "./course-configs.ts";
import { DEFAULT_REPLICAS, findReplica } from "./find-replica.ts";

interface CourseRunOptions {
  readonly replica?: string;
  readonly silence?: boolean;
  readonly config_directory: string;
  readonly view?: boolean;
}

/** The command `keelson course run`. */
export function courseRunCommand(): Command {
  return new Command("run")
    .description(
      "Runs one test config, or all of the course's configs, with the same output format as the course's " +
        "simulator: live replica output, followed by statistics, correctness checks and performance tiers. Keelson " +
        "then adds a diagnosis. If the test passed, the diagnosis is printed only on a terminal.",
    )
    .argument("<test>", "path to a test config, or `all`")
    .option(
      "-r, --replica <path>",
      `path to your replica executable for CS 3700 or CS 4730 (default: ${DEFAULT_REPLICAS})`,
    )
    .option("-s, --silence", "hide the output of the replicas")
    .option("-c, --config_directory <path>", "directory that contains the configs to run for `all`", "configs/")
    .option("--view", "open the trace viewer in the browser after the tests finish")
    .action(async (test: string, options: CourseRunOptions) => run(test, options));
}

async function run(
  test: string,
  { replica, silence = false, config_directory, view = false }: CourseRunOptions,
): Promise<void> {
  const { command } = findReplica(replica);
  const isAll = test === "all";
  const configs = loadConfigs(
    isAll ? COURSE_CONFIGS.map((name) => path.join(config_directory, `${name}.json`)) : [test],
  );
  const colors = wantsColors(process.stdout, process.env);
  killReplicasOnSignals();
  failWhenOutputIsClosed();
  // Use stderr, so that stdout matches the course's simulator.
  if (replica === undefined) writeStderr(`Testing ${command.text}\n`);
  const results: RunResult[] = [];
  let heading = "";
  for (const loaded of configs) {
    const next = formatOriginalHeading(loaded.config.name);
    if (isAll && next !== heading) print(next);
    heading = next;
    const [result] = await runConfigs([loaded], command, { out: "runs", display: createDisplay({ silence }) });
    if (result === undefined) continue;
    results.push(result);
    const { config } = loaded;
    const printableResult = printableCopy(result);
    const text = isAll
      ? formatOriginalRow(printableResult, { config, colors })
      : formatOriginalRun(printableResult, { colors });
    // A run that stops at the limit can still pass. Warn first, because scripts read the tiers from the last lines.
    const storm = printableResult.verdicts.find(({ code }) => code === "packet-storm");
    if (storm !== undefined) writeStderr(`warning: ${storm.text}\n`);
    writeStdout(`${text}\n`, { colors });
    const remarks = formatOriginalRemarks(printableResult);
    if (remarks !== "" && process.stderr.isTTY) writeStderr(`${remarks}\n`);
  }
  const passes = results.filter(({ passed }) => passed).length;
  if (isAll) print(`Passed ${passes} out of ${results.length} tests`);
  await finishRuns(results, { view });
}

function createDisplay({ silence }: { readonly silence: boolean }): CourseDisplay {
  let leader: string | undefined;
  return {
    started() {},
    finished() {},
    observe(event) {
      // The same leader is reported again after any message with an unknown leader. Skip those repeats.
      if (event.type === "state" && event.role === "leader") {
        if (event.replica === leader) return;
        leader = event.replica;
      }
      const line = silence ? undefined : formatOriginalLine(event);
      if (line !== undefined) print(line);
    },
  };
}

function print(text: string): void {
  writeStdout(`${text}\n`);
}
