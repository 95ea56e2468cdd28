// Tests the reference model in runs that no seed generates, but that a scenario file or the playground can describe.
// The mutation tests show that the model can detect bugs.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaLimits } from "../../../src/db/replica/index.ts";
import {
  defaultDatabase,
  defaultSettings,
  type MemberRequest,
  runScenario,
  runScenarioWithoutModel,
  type Scenario,
  scenarioOf,
  simulateSeed,
} from "../../../src/lab/simulator/index.ts";
import { formatScenarioFile, parseScenarioFile } from "../../../src/lab/simulator/scenario-file/index.ts";

const NODES = ["a1", "a2", "a3"];

/** A cluster without faults, which gets a request every 300 ms, at each member in turn. */
function scenarioWith(requests: readonly MemberRequest[], limits: Partial<ReplicaLimits> = {}): Scenario {
  const database = { ...defaultDatabase, limits, watchers: 3 };
  return {
    seed: "1",
    liveness: true,
    settings: { ...defaultSettings, nodes: NODES, voters: NODES, database, safetyMs: 8000 },
    decisions: requests.map((request, at) => ({
      type: "request",
      at: 2000 + 300 * at,
      node: `a${1 + (at % 3)}`,
      request,
    })),
  };
}

const LOCKS = scenarioWith([
  { kind: "lease-grant", lease: 1, ttlSeconds: 1 },
  { kind: "lock", lock: "door", lease: 1 },
  { kind: "put-locked", lock: "door", lease: 1, key: "room", value: "in time" },
  { kind: "lease-revoke", lease: 1 },
  { kind: "put-locked", lock: "door", lease: 1, key: "room", value: "too late" },
  { kind: "lease-grant", lease: 1, ttlSeconds: 30 },
  { kind: "lease-grant", lease: 1, ttlSeconds: 1 },
  { kind: "lease-keep-alive", lease: 2 },
]);

test("the reference model agrees with the members on locks, and on a lease regranted with a longer TTL", () => {
  const { violation, coverage } = runScenario(LOCKS);
  assert.equal(violation, undefined);
  assert.equal(coverage["lease granted"], 2);
});

test("the reference model rejects writes during a NOSPACE alarm, as the members do", () => {
  const scenario = scenarioWith(
    [
      { kind: "lease-grant", lease: 1, ttlSeconds: 2 },
      { kind: "put-held", keys: ["small"], value: "fits", lease: 1 },
      { kind: "put-held", keys: ["large"], value: "x".repeat(5000) },
      { kind: "put-held", keys: ["small"], value: "would fit" },
      { kind: "lease-grant", lease: 2, ttlSeconds: 2 },
    ],
    { quotaBytes: 4000 },
  );
  // The liveness phase needs space for its writes, so healing must disarm the alarm.
  const { violation, coverage } = runScenario(scenario);
  assert.equal(violation, undefined);
  assert.equal(coverage["lease granted"], 1);
});

test("API calls round-trip through a scenario file and replay identically", () => {
  for (const seed of ["1", "2", "3", "4", "5", "6"]) {
    const drawn = simulateSeed(seed, { system: "members", record: true });
    const scenario = scenarioOf(drawn);
    assert.ok(scenario.decisions.some((each) => each.type === "request" && each.request.kind === "call"));
    const text = formatScenarioFile({ scenario, expect: "passes" }, { keelson: "0" });
    const replayed = runScenario(parseScenarioFile(text, "file").scenario);
    assert.deepEqual(
      [replayed.traceHash, replayed.coverage["query range"]],
      [drawn.traceHash, drawn.coverage["query range"]],
      `seed ${seed}`,
    );
  }
});

test("a scenario with API calls is rejected if the reference model is disabled", () => {
  const { violation } = runScenarioWithoutModel(scenarioWith([{ kind: "call", call: { type: "lease-list" } }]));
  assert.match(violation?.rule ?? "", /calls need the model/);
});

test("enabling the reference model does not change a run", () => {
  assert.deepEqual(runScenarioWithoutModel(LOCKS), runScenario(LOCKS));
});

// The leader may not respond "not found" before a quorum has confirmed its leadership. Meanwhile it applies the grant.
// The put arrives in the same event loop iteration and occupies the disk, so the pending request renews the lease only
// in a later iteration.
test("the model accepts a lease renewal that arrives before the grant and is applied later", () => {
  const calm = scenarioWith([]);
  const { violation, coverage } = runScenario({
    ...calm,
    liveness: false,
    settings: {
      ...calm.settings,
      network: { ...defaultSettings.network, delayMs: 40 },
      process: { ...defaultSettings.process, gatherMs: 10, syncMs: 20 },
      safetyMs: 2600,
    },
    decisions: [
      { type: "campaign", at: 10, node: "a1" },
      { type: "request", at: 1010, node: "a1", request: { kind: "lease-grant", lease: 1, ttlSeconds: 1 } },
      { type: "request", at: 1020, node: "a2", request: { kind: "lease-keep-alive", lease: 1 } },
      { type: "request", at: 1130, node: "a1", request: { kind: "put-held", keys: ["key"], value: "value" } },
    ],
  });
  assert.equal(violation, undefined);
  assert.deepEqual([coverage["lease kept alive"], coverage["lease ended in time"]], [1, 1]);
});
