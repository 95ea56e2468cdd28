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

test("a core scenario with a write that cannot be encoded is rejected", () => {
  assert.throws(() => parse({ key: 65_536 }), /decisions\[1\]\.request\.key: .* 0 to 65535/);
  assert.throws(() => parse({ value: "5 €" }), /value: .*Latin-1/);
  assert.throws(() => parse({ kind: "append", value: "😀" }), /value: .*Latin-1/);
  assert.throws(() => parse({ kind: "cas", expected: "€" }), /expected: .*Latin-1/);
  assert.throws(() => parse({ kind: "cas", value: "a\nb" }), /line break/);
});

test("unusual writes that a system can encode pass", () => {
  const core = parse({ key: 65_535, value: "ÿ\n\n=\0n" });
  const members = parse({ key: 1_000_000_000, value: "5 €\n" }, { system: "members" });
  for (const scenario of [core, members]) {
    const { violation, answered } = runScenario(scenario);
    assert.deepEqual([violation, answered], [undefined, 2]);
  }
});
