// Twenty programs with one classic bug each: a seed finds it, and the corrected form passes. find-bugs.ts counts the
// seeds that find it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "../../src/testing/index.ts";
import { failingSeeds, PROGRAMS, SEEDS_MAX } from "./programs.ts";

const DEFAULT_SEEDS = 20;
/** Two bugs appear in only one seed in ten, so the default seeds may miss them when the random choices change. */
const MISSED_MAX = 3;

const searches = new Map<string, Promise<IteratorResult<number, undefined>>>();

/** Undefined if no seed finds the program's bug. Each program is searched once. */
async function firstFailingSeed(program: (typeof PROGRAMS)[number]): Promise<number | undefined> {
  const search = searches.get(program.name) ?? failingSeeds(program, SEEDS_MAX).next();
  searches.set(program.name, search);
  return (await search).value;
}

PROGRAMS.forEach((program, position) => {
  test(`${program.name}: a seed finds the bug, and its correction passes`, async () => {
    assert.notEqual(await firstFailingSeed(program), undefined);
    await simulate({ firstSeed: position + 1, seeds: 2 }, (sim) => program.scenario(sim, true));
  });
});

test(`the default ${DEFAULT_SEEDS} seeds miss at most ${MISSED_MAX} of the sample bugs`, async () => {
  const missed: string[] = [];
  for (const program of PROGRAMS)
    if (((await firstFailingSeed(program)) ?? SEEDS_MAX) > DEFAULT_SEEDS) missed.push(program.name);
  assert.ok(missed.length <= MISSED_MAX, `they miss ${missed.join(", ")}`);
});

function reportOf(name: string): Promise<string> {
  const { scenario } = PROGRAMS.find((program) => program.name === name) ?? assert.fail(name);
  return simulate({ seeds: SEEDS_MAX }, (sim) => scenario(sim, false)).then(() => "it passes", String);
}

test("the report of a lost job shows its deletion with its line, and then the crash", async () => {
  assert.match(
    await reportOf("lost-job"),
    /job (\S+) is neither.*delete "queued\/\1" → deleted 1 +lost-job\.ts:24\n.* crashes/s,
  );
});

test("the report of a plain race shows both writes, and blames no fault", async () => {
  const report = await reportOf("check-then-act");
  assert.match(report, /BUG: (\S+) was assigned twice.*put "\1".*put "\1".*sim\.chaos injects no faults/s);
  assert.doesNotMatch(report, /crash|paused/);
});
