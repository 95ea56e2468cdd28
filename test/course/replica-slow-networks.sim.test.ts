// The course replica on slow networks and busy machines, in virtual time.
//
//   KEELSON_SEED=17       runs one seed of each test
//   KEELSON_SEEDS=1..500  runs a range instead of the default ones
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/index.ts";
import { runOwnReplica } from "../../src/course/distribution/index.ts";
import { replicaIds } from "../../src/course/protocol.ts";
import type { CourseConfig, RunResult } from "../../src/course/runner/index.ts";
import { chosenSeeds } from "../support/seed-range.ts";
import { generatedConfig } from "./virtual/harsh-worlds.ts";
import { livenessViolations, majorityWorld } from "./virtual/majority-worlds.ts";

const workload = { replicas: 5, lifetime: 10, requests: 100, mix: 0.3, end_wait: 15 };

test("in generated configs, the course replica returns no wrong value, and serves while a majority is connected", () => {
  for (const seed of chosenSeeds(6)) {
    const config = majorityWorld(seed);
    const violations = livenessViolations(config, runSafely(config, seed));
    assert.deepEqual(violations, [], [...violations, replay(seed)].join("\n"));
  }
});

for (const roundTripMs of [400, 2_000]) {
  test(`with a round trip of ${roundTripMs} ms, one election suffices, and a request takes one round trip`, () => {
    const config = generatedConfig("slow", { ...workload, start_wait: 12, faults: { delay_ms: roundTripMs / 2 } });
    for (const seed of chosenSeeds(2)) {
      const { statistics } = runSafely(config, seed);
      const { unansweredGets, unansweredPuts, messagesByType, endToEndLatency, totalMessages } = statistics;
      assert.equal(unansweredGets + unansweredPuts, 0, replay(seed));
      // One candidate asks four replicas up to three times.
      assert.ok(Number(messagesByType.RequestVote) <= 12, replay(seed));
      assert.ok(Number(endToEndLatency.median) < 1.1 * roundTripMs, replay(seed));
      assert.ok(totalMessages < 12 * workload.requests, replay(seed));
    }
  });
}

test("course replicas keep serving if each process runs for only 10 ms between pauses of up to 0.8 s", () => {
  const lifetime = 20;
  for (const seed of chosenSeeds(2)) {
    const random = new Prng(seed);
    const events: object[] = [];
    for (const replica of replicaIds(workload.replicas)) {
      for (let time = 0; time < lifetime - 0.8; time += 0.01) {
        events.push({ type: "pause", replica, time });
        time += 0.2 + 0.6 * random.float();
        events.push({ type: "resume", replica, time });
      }
    }
    const { statistics } = runSafely(generatedConfig("busy", { ...workload, lifetime, events }), seed);
    assert.equal(statistics.unansweredGets + statistics.unansweredPuts, 0, replay(seed));
    assert.ok(Number(statistics.endToEndLatency.median) < 2_000, replay(seed));
    assert.ok(statistics.redirects < workload.requests / 4, replay(seed));
  }
});

test("jitter does not make the leader repeat its appends before a response can arrive", () => {
  const config = generatedConfig("jitter", { ...workload, lifetime: 30, requests: 500, faults: { jitter_ms: 200 } });
  for (const seed of chosenSeeds(2)) {
    const { totalMessages } = runSafely(config, seed).statistics;
    assert.ok(totalMessages < 3300, `${totalMessages} messages; ${replay(seed)}`);
  }
});

test("jitter does not make followers depose a working leader", () => {
  const config = generatedConfig("jitter", { ...workload, lifetime: 14, requests: 140, faults: { jitter_ms: 1000 } });
  for (const seed of chosenSeeds(20)) {
    const outageMs = longestOutageMs(runSafely(config, seed));
    assert.ok(outageMs < 2_500, `no request succeeded for ${outageMs} ms\n${replay(seed)}`);
  }
});

test("messages that are held back do not slow down the retries of the course replica", () => {
  const config = generatedConfig("reordered", { ...workload, faults: { reorder: 0.3, reorder_ms: 500 } });
  for (const seed of chosenSeeds(2))
    assert.ok(Number(runSafely(config, seed).statistics.endToEndLatency.median) < 60, replay(seed));
});

test("messages that are held back do not slow down the failover of the course replica", () => {
  const events = [{ type: "kill_leader", time: 5.05 }];
  const config = generatedConfig("failover", { ...workload, events, faults: { reorder: 0.3, reorder_ms: 5_000 } });
  for (const seed of chosenSeeds(4)) {
    const outageMs = longestOutageMs(runSafely(config, seed));
    assert.ok(outageMs < 4_000, `no request succeeded for ${outageMs} ms\n${replay(seed)}`);
  }
});

test("a course leader that is paused again and again returns no outdated value", () => {
  // Each pause lasts 1.2 s, and the leader runs for 10 ms in between.
  const events = Array.from({ length: 12 }, (_, at) => [
    { type: "pause", replica: "leader", time: (80 + 121 * at) / 100 },
    { type: "resume", time: (200 + 121 * at) / 100 },
  ]).flat();
  const settings = { replicas: 3, lifetime: 16, requests: 240, mix: 0.6, faults: { delay_ms: 10 }, events };
  for (const seed of chosenSeeds(8)) runSafely(generatedConfig("pauses", settings), seed);
});

test("a restarted course leader remembers the responses that no follower has heard of", () => {
  const events = [3, 6].flatMap((time) => [
    { type: "kill", replica: "leader", time },
    { type: "restart", time: time + 0.1 },
  ]);
  const config = generatedConfig("restarts", { ...workload, requests: 200, events });
  for (const seed of chosenSeeds(2)) assert.equal(runSafely(config, seed).statistics.duplicates, 0, replay(seed));
});

/** Runs a config, and asserts that every response was correct and that the history is linearizable. */
function runSafely(config: CourseConfig, seed: string): RunResult {
  const result = runOwnReplica(config, { seed });
  for (const name of ["incorrect answers", "linearizable", "replicas died", "conduct"]) {
    const check = result.checks.find((one) => one.name === name);
    assert.ok(check?.passed, `${name}: ${check?.detail}\n${replay(seed)}`);
  }
  return result;
}

/** The longest time between two successful requests, or Infinity if the last request did not succeed. */
function longestOutageMs({ operations }: RunResult): number {
  if (operations.at(-1)?.outcome !== "ok") return Number.POSITIVE_INFINITY;
  const completions = operations.flatMap(({ completedAt }) => completedAt ?? []).sort((a, b) => a - b);
  return Math.max(...completions.map((at, index) => at - (completions[index - 1] ?? at)));
}

function replay(seed: string): string {
  return `replay: KEELSON_SEED=${seed} node --test test/course/replica-slow-networks.sim.test.ts`;
}
