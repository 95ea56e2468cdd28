// `npm run seeds:engine`: tests the storage engine against the model with new seeds, or replays one seed.
import { randomInt } from "node:crypto";
import { Command, InvalidArgumentError, Option } from "commander";
import { messageOf } from "../../../../src/base/index.ts";
import { SEED_MAX } from "./compaction-workloads.ts";
import { addTotals, emptyTotals } from "./totals.ts";
import { runWorkload, WORKLOADS } from "./workloads.ts";

const options = new Command("npm run seeds:engine --")
  .description("Tests the storage engine against a model, and stops at the first failure.")
  .option("--minutes <N>", "start new random seeds for this long", parseMinutes, 1)
  .addOption(new Option("--seed <S>", "replay one seed").argParser(parseSeed).conflicts("minutes"))
  .addOption(new Option("--workload <name>", "run only this workload").choices([...WORKLOADS.keys()]))
  .parse()
  .opts<{ minutes: number; seed?: number; workload?: string }>();

const workloads = options.workload === undefined ? [...WORKLOADS.keys()] : [options.workload];
const totals = emptyTotals();
let passedSeeds = 0;
try {
  for (const seed of options.seed === undefined ? newSeeds(options.minutes) : [options.seed]) {
    for (const workload of workloads) addTotals(totals, await runWorkload(workload, seed));
    passedSeeds++;
  }
  if (passedSeeds === 0) throw new Error("No seed ran. Increase --minutes.");
} catch (error) {
  console.error(messageOf(error));
  process.exitCode = 1;
}
console.log(`seeds passed: ${passedSeeds}
commits: ${totals.commits}
kills: ${totals.kills} (${totals.killsWhileDefragmenting} while defragmenting, ${totals.killsWhileOpening} while opening)
defragmentations: ${totals.defragmentations}
bytes committed: ${totals.bytes}`);

function* newSeeds(minutes: number): Generator<number> {
  const deadlineMs = performance.now() + minutes * 60_000;
  while (performance.now() < deadlineMs) yield randomInt(1, SEED_MAX + 1);
}

function parseMinutes(text: string): number {
  if (Number(text) >= 0) return Number(text);
  throw new InvalidArgumentError("Use a number of minutes, such as 10 or 0.5.");
}

function parseSeed(text: string): number {
  const seed = Number(text);
  if (Number.isInteger(seed) && seed >= 1 && seed <= SEED_MAX) return seed;
  throw new InvalidArgumentError(`Use an integer from 1 to ${SEED_MAX}.`);
}
