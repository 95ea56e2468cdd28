// Tests how held messages, disk stalls and refused connections affect a simulated cluster, with one scenario each.
import assert from "node:assert/strict";
import test from "node:test";
import { type Decision, defaultDatabase, defaultSettings, runScenario } from "../../../src/lab/simulator/index.ts";

const NODES = ["a1", "a2", "a3"];
const PUT = { kind: "put", key: 1, value: "x" } as const;

/** Runs three members, of which a1 leads. Returns the coverage, and how and when each operation ended. */
function run(decisions: readonly Decision[], { connections = true } = {}) {
  const clients = { ...defaultSettings.clients, attemptMs: 5000, giveUpMs: 5000, connections };
  const settings = { ...defaultSettings, nodes: NODES, voters: NODES, database: defaultDatabase, clients };
  const returns: { outcome: string; at: number }[] = [];
  const { violation, coverage, answered } = runScenario(
    {
      seed: "1",
      settings: { ...settings, safetyMs: 8000 },
      liveness: false,
      decisions: [{ at: 10, type: "campaign", node: "a1" }, ...decisions],
    },
    (event) => event.type === "client-return" && returns.push({ outcome: event.outcome, at: Math.round(event.at) }),
  );
  assert.equal(violation, undefined);
  return { coverage, answered, returns };
}

test("a held ReadIndex response is delivered on release, even after retries and a leader change", () => {
  const { returns, coverage } = run([
    { at: 1000, type: "hold", node: "a2", message: "ReadIndexResponse" },
    { at: 1001, type: "operation", client: "c1", node: "a2", request: { kind: "get", key: 1 } },
    { at: 1100, type: "transfer", node: "a1", target: "a3" },
    { at: 2000, type: "release", node: "a2" },
  ]);
  assert.deepEqual(returns, [{ outcome: "ok", at: 2006 }]);
  assert.equal(coverage["answers held across a request and a change of leader"], 1);
});

test("followers commit while the leader's disk is stalled, and the leader responds after its own write", () => {
  const { returns, coverage } = run([
    { at: 1000, type: "stall", node: "a1", steps: ["sync"], ms: 300 },
    { at: 1001, type: "operation", client: "c1", node: "a1", request: PUT },
  ]);
  assert.deepEqual(returns, [{ outcome: "ok", at: 1305 }]);
  assert.equal(coverage["commits ahead of a leader's stalled disk"], 1);
});

test("a write to a crashed member fails over if connections are simulated, and otherwise times out", () => {
  const decisions: readonly Decision[] = [
    { at: 1000, type: "crash", node: "a2", downMs: 10_000 },
    { at: 1001, type: "operation", client: "c1", node: "a2", request: PUT },
  ];
  const connected = run(decisions);
  assert.deepEqual([connected.answered, connected.coverage["connections refused"]], [1, 1]);
  assert.deepEqual(run(decisions, { connections: false }).returns, [{ outcome: "unknown", at: 6001 }]);
});

test("an operation whose connections were all refused has failed, and doesn't count as answered", () => {
  const { returns, answered } = run([
    ...NODES.map((node): Decision => ({ at: 1000, type: "crash", node, downMs: 10_000 })),
    { at: 1001, type: "operation", client: "c1", node: "a2", request: PUT },
  ]);
  assert.deepEqual([returns, answered], [[{ outcome: "fail", at: 6001 }], 0]);
});
