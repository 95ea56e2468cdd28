import assert from "node:assert/strict";
import { test } from "node:test";
import { runScenario } from "../scenario.ts";
import { parseScenarioFile } from "./scenario-file.ts";

/** Parses a fault-free scenario with one write, and a read of its key. */
function parse(write: Record<string, unknown>, { system = "core" } = {}) {
  const node = system === "core" ? "n1" : "a1";
  const request = { kind: "put", key: 1, value: "v", ...write };
  const decisions = [
    { at: 10, type: "campaign", node },
    { at: 1200, type: "operation", client: "c1", node, request },
    { at: 1600, type: "operation", client: "c1", node, request: { kind: "get", key: request.key } },
  ];
  const settings = { nodes: [node], safetyMs: 20_000 };
  const file = { format: "keelson-scenario", version: 1, seed: "1", expect: "passes", liveness: false };
  return parseScenarioFile(JSON.stringify({ ...file, system, settings, decisions }), "file").scenario;
}

test("scenarios with unusual keys and values pass", () => {
  const core = parse({ key: 1_000_000_000, value: "€😀ÿ\n\n=\0n" });
  const members = parse({ key: 1_000_000_000, value: "5 €\n" }, { system: "members" });
  const cas = parse({ kind: "cas", key: 65_536, value: "a\nb", expected: "€" });
  for (const scenario of [core, cas, members]) {
    const { violation, answered } = runScenario(scenario);
    assert.deepEqual([violation, answered], [undefined, 2]);
  }
});

test("the obsolete fields of earlier releases are accepted and dropped", () => {
  const file = { format: "keelson-scenario", version: 1, seed: "1", system: "members", expect: "passes" };
  const parseWith = (limits: object, database: object, decisions: readonly object[]) => {
    const settings = { database: { ...database, limits, ownLimits: { a1: limits } } };
    return parseScenarioFile(JSON.stringify({ ...file, settings, decisions }), "file");
  };
  const upgrade = { at: 10, type: "upgrade", node: "a1" };
  const old = parseWith(
    { leaseRevokesPerSecond: 5, keepEntries: 3 },
    { version: 2, knowsVersions: true, writesHistoryId: true },
    [upgrade],
  );
  assert.deepEqual(old, parseWith({ keepEntries: 3 }, {}, []));
  assert.throws(() => parseWith({ keepEntry: 3 }, {}, []), /settings\.database\.limits: .*keepEntry/);
});
