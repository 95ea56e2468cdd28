// Tests that gauge readings are accurate, and do not affect the run.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TraceEvent } from "../../trace/index.ts";
import type { Decision, OperationRequest } from "../faults/decisions.ts";
import { defaultDatabase, defaultSettings, runScenario, type Scenario } from "../scenario.ts";
import { SteppedRun } from "../stepped-run.ts";
import type { GaugeReading } from "./gauges.ts";

const nodes = ["a1", "a2", "a3"];
const ask = (at: number, request: OperationRequest): Decision => {
  return { type: "operation", at, client: "c1", node: "a2", request };
};
const decisions: readonly Decision[] = [
  ask(1200, { kind: "put", key: 1, value: "fig" }),
  ask(1400, { kind: "cas", key: 1, expected: "plum", value: "lime" }),
  ask(1600, { kind: "cas", key: 1, expected: "fig", value: "kiwi" }),
  { type: "wipe", at: 2000, node: "a1" },
  { type: "wipe", at: 2010, node: "a2" },
];

for (const [system, database] of [["core", {}] as const, ["members", { database: defaultDatabase }] as const]) {
  const clocks = Object.fromEntries(nodes.map((id) => [id, { offsetMs: 7, speed: 1.05 }]));
  const settings = { ...defaultSettings, ...database, nodes, voters: nodes, clocks, safetyMs: 2100 };
  const scenario: Scenario = { seed: "1", settings, liveness: false, decisions };
  const events: TraceEvent[] = [];
  const readings: GaugeReading[] = [];
  new SteppedRun(
    scenario,
    (event) => events.push(event),
    (reading) => readings.push(reading),
  ).runTo(settings.safetyMs);
  const before = (replica: string, ms: number) => readings.findLast((each) => each.replica === replica && each.at < ms);

  test(`${system}: reading gauges does not change the trace`, () => {
    const plain: TraceEvent[] = [];
    runScenario(scenario, (event) => plain.push(event));
    assert.deepEqual(events, plain);
  });

  test(`${system}: the election timer fires at the time that its gauge predicted`, () => {
    const fired = events.find((event) => event.type === "timer");
    assert.ok(fired?.type === "timer");
    const due = before(fired.replica, 1)?.timerDue ?? Number.NaN;
    assert.ok(Math.abs(due - fired.at) < 0.001, `due at ${due}, fired at ${fired.at}`);
  });

  test(`${system}: gauges show a candidate's own vote, and no election timer for a leader`, () => {
    const won = events.find((event) => event.type === "state" && event.role === "leader");
    assert.ok(won?.type === "state");
    assert.deepEqual(before(won.replica, won.at)?.votes, [won.replica]);
    assert.equal(before(won.replica, won.at + 1)?.timerDue, undefined);
  });

  test(`${system}: gauges report a failed compare-and-set as ineffective, with the value unchanged`, () => {
    const stored = [1100, 1590, 1990].map((ms) => before("a3", ms)?.store?.values);
    assert.deepEqual(stored, [[], [["k1", "fig"]], [["k1", "kiwi"]]]);
    const entries = events.flatMap((event) => (event.type === "state" ? (event.log ?? []) : []));
    const failed = entries
      .flatMap((change) => (change.kind === "append" ? change.entries : []))
      .find(({ text }) => text?.endsWith("k1=lime"));
    const reported = readings.filter(({ replica }) => replica === "a3").flatMap(({ ineffective }) => ineffective);
    assert.deepEqual(reported, [{ index: failed?.index, term: failed?.term }]);
  });

  test(`${system}: gauges report a lost disk only if the wipe was actually performed`, () => {
    assert.deepEqual(
      nodes.map((id) => before(id, 2100)?.isDiskLost),
      [true, false, false],
    );
    assert.equal(before("a1", 2100)?.store, undefined);
  });
}
