// `simulate`: runs a body with many seeds, checks that they repeat, and shrinks the first failure.
import { warnOnce } from "../client/internal/index.ts";
import { isSameFailure } from "../lab/engine/index.ts";
import type { CompleteSimulation, SimulationOptions, SimulationResult } from "../lab/engine/simulation/index.ts";
import { checkSimulateArguments, seedToReplay } from "./arguments.ts";
import { sharedLibraries } from "./guards/shared-libraries.ts";
import { mentioningCopies, warnOfCopies } from "./modules/copies.ts";
import { ModuleFiles } from "./modules/module-files.ts";
import { type Outcome, runProgram, type Test } from "./program-run.ts";
import { coverageNote, failureReport, firstDifference, nondeterminismReport, traceAdvice } from "./report.ts";
import { runOnce, runSparingBody } from "./seed-run.ts";
import { shrink } from "./shrinking.ts";
import { writeTrace } from "./trace-file.ts";

/** With `void`, a test may return the promise to its runner. */
// biome-ignore lint/suspicious/noConfusingVoidType: node:test accepts only Promise<void>
type Passed = SimulationResult & void;

const SEEDS = 20;

/**
 * Runs `body` once per seed, beside a new cluster of three members. Rejects at the first seed that fails, with the calls
 * and faults that lead to its error. With KEELSON_SEED in the environment, it runs only that seed, and writes its trace
 * to the working directory.
 *
 * A seed fails if `body` or an app rejects, a timer throws, a rejection is unhandled, or `limitMs` passes. `body` runs
 * several times for some seeds, so it must create all of its state itself.
 */
export async function simulate(
  options: SimulationOptions,
  body: (sim: CompleteSimulation) => Promise<void> | void,
): Promise<Passed> {
  checkSimulateArguments(options, body);
  const replayed = seedToReplay(process.env["KEELSON_SEED"]);
  const { firstSeed = 1, seeds = SEEDS, limitMs, onSeed } = options;
  const [from, count] = replayed === undefined ? [firstSeed, seeds] : [replayed, 1];
  const test = { body, limitMs, files: new ModuleFiles() };
  const sites = new Map<string, boolean>();
  let hasChaos = false;
  for (let seed = from; seed < from + count; seed++) {
    const outcome = await passSeed(test, seed, { isFirst: seed === from, isTraced: replayed !== undefined });
    for (const [site, isStruck] of outcome.sites) sites.set(site, isStruck || sites.get(site) === true);
    hasChaos ||= outcome.hasChaos;
    onSeed?.({ seed, hash: outcome.hash, virtualMs: outcome.virtualMs });
  }
  await warnOfCopies(test.files);
  const sitesWithoutFaults = [...sites].flatMap(([site, isStruck]) => (isStruck ? [] : site));
  if (hasChaos && sitesWithoutFaults.length > 0) process.stderr.write(coverageNote(count, sitesWithoutFaults));
  return { seeds: count, sitesWithoutFaults } as SimulationResult as Passed;
}

/** Throws the report if the seed fails. */
async function passSeed(
  test: Test,
  seed: number,
  { isFirst, isTraced }: { isFirst: boolean; isTraced: boolean },
): Promise<Outcome> {
  let first = await runSparingBody(test, { seed }, { isGuarded: isFirst });
  if (isFirst || first.failure !== undefined) first = await checkRepeats(test, first);
  const shrunk = first.failure && (await shrink(first, (plan) => runProgram(test, plan)));
  const traceFile = isTraced ? await writeTrace(test, shrunk ?? first) : undefined;
  if (shrunk !== undefined) throw mentioningCopies(failureReport(seed, { first, shrunk, traceFile }), test.files);
  if (traceFile !== undefined) process.stderr.write(`seed ${seed} passes\n${traceAdvice(traceFile)}\n`);
  return first;
}

/** Returns the run that counts. Throws if a second one differs, unless the random ids of a shared library explain that. */
async function checkRepeats(test: Test, first: Outcome): Promise<Outcome> {
  const { plan } = first;
  const second = await runOnce(test, plan, { isGuarded: true });
  if (second.hash === first.hash && second.virtualMs === first.virtualMs && isSameFailure(first, second)) return first;
  const { drawing, unseeded } = sharedLibraries;
  if (drawing.size > unseeded.size) {
    for (const library of drawing) unseeded.add(library);
    return await checkRepeats(test, first.failure ? first : await runOnce(test, plan));
  }
  const difference = firstDifference(first, second) ?? [];
  const isAlike = first.virtualMs === second.virtualMs && isSameFailure(first, second);
  const isExplained = unseeded.size > 0 && (difference.length === 0 ? isAlike : differsInIds(difference));
  if (!isExplained) throw nondeterminismReport(plan.seed, first, second);
  warnOnce(
    `keelson/testing: a replay may differ, probably because all runs share the random ids of ${[...unseeded].join(", ")}`,
    () => ["; import that inside the app, or give sim.app an entry file", ...difference].join("\n"),
  );
  return first.failure || !second.failure ? first : second;
}

/** Random ids have equal lengths, and differ in more characters than two values of a counter. */
function differsInIds([one = "", other = ""]: readonly string[]): boolean {
  const masked = (line: string): string => line.replaceAll(/[\w…-]{6,}/g, (id) => "#".repeat(id.length));
  return masked(one) === masked(other) && one.split("").filter((character, at) => character !== other[at]).length >= 5;
}
