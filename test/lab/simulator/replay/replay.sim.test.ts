// Tests recording, shrinking, saving and replaying the simulator's random decisions.
//
// Set KEELSON_SEED to choose the first seed.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { Prng } from "../../../../src/base/index.ts";
import {
  defaultSettings,
  runScenario,
  type Scenario,
  scenarioOf,
  simulateSeed,
} from "../../../../src/lab/simulator/index.ts";
import { formatScenarioFile, parseScenarioFile } from "../../../../src/lab/simulator/scenario-file/index.ts";
import { plantedBugs } from "../../../mutations/catalogue/index.ts";
import type { Patch } from "../../../mutations/planted-bug.ts";
import { searchSeeds } from "../../../support/seed-range.ts";
import { temporaryDirectory } from "../../../support/temporary-directory.ts";
import type { ScenarioResult, ScenarioTask } from "./scenario-worker.ts";
import type { ShrinkTask, ShrinkWorkerResult } from "./shrink-worker.ts";

const PROGRAM = fileURLToPath(new URL("../../../../bin/keelson", import.meta.url));
const firstSeed = Number(process.env["KEELSON_SEED"] ?? 1);
const seeds = Array.from({ length: 12 }, (_, at) => String(firstSeed + at));
const directory = temporaryDirectory();

for (const system of ["core", "members"] as const) {
  const draw = (seed: string) => simulateSeed(seed, { system, record: true });

  test(`${system}: replaying the recorded decisions reproduces the original run`, () => {
    for (const seed of seeds) {
      const drawn = draw(seed);
      assert.equal(runScenario(scenarioOf(drawn)).traceHash, drawn.traceHash, `seed ${seed}; KEELSON_SEED=${seed}`);
    }
  });

  test(`${system}: any subset of the recorded decisions replays deterministically without a violation`, () => {
    for (const seed of seeds.slice(0, 4)) {
      const whole = scenarioOf(draw(seed));
      const prng = new Prng(`sublists of ${seed}`);
      for (const share of [0.2, 0.5, 0.9]) {
        const part = { ...whole, decisions: whole.decisions.filter(() => prng.chance(share)) };
        const report = runScenario(part);
        assert.equal(report.violation, undefined, `seed ${seed}, share ${share}; KEELSON_SEED=${seed}`);
        assert.equal(runScenario(part).traceHash, report.traceHash, `seed ${seed}, share ${share}`);
      }
    }
  });

  test(`${system}: a scenario round-trips through its file format`, () => {
    const scenario = scenarioOf(draw(String(firstSeed)));
    const expect = { oracle: "ghost", rule: "R9 own-term commit" } as const;
    const text = formatScenarioFile({ scenario, expect }, { keelson: "0.1.0", remarks: ["one", "two"] });
    const read = parseScenarioFile(text, "x.scenario");
    assert.deepEqual(read.expect, expect);
    assert.deepEqual(read.scenario.decisions, scenario.decisions);
    assert.equal(runScenario(read.scenario).traceHash, runScenario(scenario).traceHash);
  });
}

test("the failure of an injected bug shrinks to a few decisions, and the saved scenario reproduces it", async () => {
  const { patches } = plantedBug("vote-not-reloaded");
  // A failure that needs an exact order of messages keeps dozens of decisions, but most failures don't.
  let failures = 0;
  await searchSeeds("a failure that is shrunk to at most 10 decisions", 40, async (seed) => {
    const task: ShrinkTask = { patches, seeds: [`${seed}`], limitMs: 60_000 };
    const { shrunk } = await inWorker<ShrinkWorkerResult>("shrink-worker.ts", task);
    if (shrunk === undefined) return false;
    const { scenario } = parseScenarioFile(fileOf(shrunk.scenario), "shrunk.scenario");
    assert.deepEqual(await withPatches(patches, scenario), shrunk.violation, `seed ${seed}`);
    assert.equal(runScenario(scenario).violation, undefined, `without the bug, seed ${seed} passes`);
    assert.ok(scenario.decisions.length < shrunk.recorded, `seed ${seed} was not shrunk`);
    assert.ok(++failures <= 6, "six failures in a row were not shrunk to 10 decisions");
    return shrunk.complete && scenario.decisions.length <= 10;
  });
});

const kept = readdirSync(import.meta.dirname).filter((name) => name.endsWith(".scenario"));
for (const name of kept) {
  test(`${name} passes, and fails with the bug that it is named after`, async () => {
    const { scenario, expect } = parseScenarioFile(readFileSync(path.join(import.meta.dirname, name), "utf8"), name);
    assert.equal(expect, "passes");
    assert.equal(runScenario(scenario).violation, undefined);
    const violation = await withPatches(plantedBug(path.parse(name).name).patches, scenario);
    assert.ok(
      violation !== undefined,
      "node scripts/shrink-bugs.ts --keep test/lab/simulator/replay NAME regenerates it",
    );
  });
}

test("keelson replay prints the events, and its exit status says whether the outcome was expected", () => {
  const scenario: Scenario = {
    seed: "1",
    liveness: true,
    settings: { ...defaultSettings, safetyMs: 3000 },
    decisions: [
      { at: 1500, type: "operation", client: "c1", node: "n1", request: { kind: "put", key: 0, value: "v" } },
      { at: 2000, type: "crash", node: "n1", downMs: 100 },
      { type: "message", link: "n2>n1", n: 1, arrivesAfter: [] },
    ],
  };
  const passes = write("passes.scenario", fileOf(scenario, "passes"));
  const trace = path.join(directory, "trace.jsonl");
  const passed = replay("--trace", trace, passes);
  assert.equal(passed.status, 0, passed.stderr);
  assert.match(passed.stdout, /1\.500 s {2}c1 +put k0=v/);
  assert.match(passed.stdout, /2\.000 s {2}n1 +crash/);
  assert.match(passed.stdout, /message 1 of n2>n1: it is lost/);
  assert.match(passed.stdout, /as expected: no rule was broken/);
  assert.match(readFileSync(trace, "utf8"), /"type":"run"/);
  const fails = write("fails.scenario", fileOf(scenario));
  assert.equal(replay("--quiet", passes, fails).status, 1);
});

test("keelson replay reports a malformed file in one line and exits with status 2", () => {
  const wrong: readonly (readonly [string, RegExp])[] = [
    ["{", /is not JSON/],
    ['{"format":"keelson-scenario","version":2,"seed":"1","expect":"passes"}', /version: must be 1/],
    [scenarioText('{"type":"crash","at":5,"node":"n9","downMs":1}'), /decisions\[0\]: unknown name n9/],
    [scenarioText('{"type":"crush"}'), /decisions\[0\]\.type: must have a known type/],
    [scenarioText("", '{"raft":{"heartbeatTicks":9}}'), /settings\.raft: heartbeatTicks is 9/],
  ];
  for (const [text, reason] of wrong) {
    const { status, stderr } = replay(write("wrong.scenario", text));
    assert.equal(status, 2, stderr);
    assert.match(stderr, reason);
    assert.equal(stderr.trim().split("\n").length, 1, stderr);
  }
});

test("keelson shrink rejects a passing seed and leaves the output file unchanged", () => {
  const output = path.join(directory, "none.scenario");
  writeFileSync(output, "// Shrunk from seed 1");
  const { status, stderr } = spawnSync(PROGRAM, ["shrink", "--seed", String(firstSeed), "-o", output], {
    encoding: "utf8",
  });
  assert.equal(status, 2, stderr);
  assert.match(stderr, /this seed does not fail; give one that keelson simulate reports as failed/);
  assert.equal(readFileSync(output, "utf8"), "// Shrunk from seed 1");
});

function plantedBug(name: string): { readonly patches: readonly Patch[] } {
  const bug = plantedBugs.find((each) => each.name === name);
  assert.ok(bug !== undefined, `no injected bug is called ${name}`);
  return bug;
}

function fileOf(
  scenario: Scenario,
  expect: "passes" | { oracle: "ghost"; rule: string } = { oracle: "ghost", rule: "R2" },
): string {
  return formatScenarioFile({ scenario, expect }, { keelson: "0.1.0" });
}

function scenarioText(decision: string, settings = "{}"): string {
  return `{"format":"keelson-scenario","version":1,"seed":"1","expect":"passes","settings":${settings},"decisions":[${decision}]}`;
}

function write(name: string, text: string): string {
  const file = path.join(directory, name);
  writeFileSync(file, text);
  return file;
}

function replay(...args: readonly string[]): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(PROGRAM, ["replay", ...args], { encoding: "utf8" });
}

async function withPatches(patches: readonly Patch[], scenario: Scenario): Promise<ScenarioResult["violation"]> {
  const task: ScenarioTask = { patches, scenario };
  return (await inWorker<ScenarioResult>("scenario-worker.ts", task)).violation;
}

async function inWorker<Result>(file: string, workerData: unknown): Promise<Result> {
  const worker = new Worker(new URL(file, import.meta.url), { workerData });
  try {
    return await new Promise((resolve, reject) => worker.once("message", resolve).once("error", reject));
  } finally {
    await worker.terminate();
  }
}
