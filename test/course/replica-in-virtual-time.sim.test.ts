// The real course replica under the real runner, in virtual time: the 17 configs, and random configs with more
// severe faults.
//
//   KEELSON_SEED=17       runs one seed of each
//   KEELSON_SEEDS=1..500  runs a range instead of the default ones
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { runOwnReplica } from "../../src/course/distribution/index.ts";
import { type CourseConfig, parseConfig, type RunResult } from "../../src/course/runner/index.ts";
import { chosenSeeds } from "../support/seed-range.ts";
import { harshWorld, type Kills } from "./virtual/harsh-worlds.ts";

const folder = fileURLToPath(new URL("../../configs/", import.meta.url));
const names = readdirSync(folder).filter((file) =>
  /^(simple|unreliable|crash|partition|advanced)-\d\.json$/.test(file),
);

test("configs/ contains all 17 course configs", () => assert.equal(names.length, 17));

for (const name of names.sort()) {
  test(`the course replica passes ${name} and meets its message and duplicate targets`, () => {
    const config = configOf(readFileSync(`${folder}${name}`, "utf8"), name);
    for (const seed of chosenSeeds(5)) {
      explain({ name, seed }, () => judgeConfig(config, runOwnReplica(config, { seed })));
    }
  });
}

test("the course replica serves no stale reads of shared keys across a partition and two leader crashes", () => {
  const settings = JSON.parse(readFileSync(`${folder}crash-4.json`, "utf8"));
  const { events } = JSON.parse(readFileSync(`${folder}partition-4.json`, "utf8"));
  const text = JSON.stringify({ ...settings, mix: 0.5, shared_keys: 5, events: [...settings.events, ...events] });
  for (const seed of chosenSeeds(3)) {
    explain({ name: "shared keys", seed }, () => {
      assert.deepEqual(failedChecks(runOwnReplica(configOf(text, "shared"), { seed })), []);
    });
  }
});

test("the gets generated check explains when a config has too few requests to be passable", () => {
  const settings = { lifetime: 5, replicas: 3, requests: 20, mix: 0.95, tests: { benchmarks: {} } };
  const detailOf = (changes: object) => {
    const { checks } = runOwnReplica(configOf(JSON.stringify({ ...settings, ...changes }), "short"), { seed: "1" });
    return checks.find(({ name }) => name === "gets generated")?.detail ?? "";
  };
  assert.match(detailOf({}), /allowed 10 %\. No replica can pass with this config and seed: [3-8] of the gets /);
  assert.match(detailOf({ requests: 200, mix: 0.5 }), /allowed 10 %$/);
  assert.match(detailOf({ shared_keys: 3 }), /allowed 10 %$/);
});

for (const [what, kills] of [
  ["without crashes, it answers every request", "nobody"],
  ["with crashes, it restores its state", "anybody"],
] as const) {
  test(`the course replica tolerates random network faults and pauses; ${what}`, () => {
    for (const seed of chosenSeeds(40)) {
      explain({ name: what, seed }, () => {
        judgeHarshWorld(runOwnReplica(harshWorld(seed, { kills }), { seed }), { kills });
      });
    }
  });
}

/**
 * Checks a run against the course's grading criteria. Ignores "gets generated", which even a correct replica
 * occasionally fails.
 */
function judgeConfig({ name, drops, tests }: CourseConfig, result: RunResult): void {
  assert.deepEqual(
    failedChecks(result).filter((check) => !check.startsWith("gets generated")),
    [],
  );
  const { totalMessages, duplicates, killed } = result.statistics;
  const [bonus = 0] = tests.benchmarks.total_msgs ?? [];
  if (!name.startsWith("advanced"))
    assert.ok(totalMessages < bonus, `${totalMessages} messages; the bonus is below ${bonus}`);
  if (drops > 0) return;
  assert.equal(duplicates, 0);
  // A request that is sent in the moment of a kill is lost.
  assert.ok(unanswered(result) <= killed);
}

/** Checks correctness only. The minimum message count and "gets generated" apply only to the course's own configs. */
function judgeHarshWorld(result: RunResult, { kills }: { kills: Kills }): void {
  assert.deepEqual(
    failedChecks(result).filter((check) => !/^(message floor|gets generated)/.test(check)),
    [],
  );
  if (kills === "nobody") assert.equal(unanswered(result), 0);
}

function failedChecks(result: RunResult): string[] {
  return result.checks.filter(({ passed }) => !passed).map(({ name, detail }) => `${name}: ${detail}`);
}

function unanswered({ statistics }: RunResult): number {
  return statistics.unansweredGets + statistics.unansweredPuts;
}

function configOf(text: string, file: string): CourseConfig {
  const result = parseConfig(text, { file });
  assert.ok(result.ok, JSON.stringify(result));
  return result.config;
}

/** Adds the seed and a replay command to any error that the callback throws. */
function explain({ name, seed }: { name: string; seed: string }, judge: () => void): void {
  try {
    judge();
  } catch (error) {
    const replay = `KEELSON_SEED=${seed} node --test test/course/replica-in-virtual-time.sim.test.ts`;
    throw new Error(`${name}, seed ${seed}: ${error instanceof Error ? error.message : error}\nreplay: ${replay}`, {
      cause: error,
    });
  }
}
