// Tests that the simulator detects leaders that cannot cope with a saturated link.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  defaultDatabase,
  defaultSettings,
  generateSettings,
  type RunSettings,
  runScenario,
  scenarioOf,
  simulateSeed,
} from "../../../src/lab/simulator/index.ts";
import { formatScenarioFile, parseScenarioFile } from "../../../src/lab/simulator/scenario-file/index.ts";
import type { TransportKind } from "../../../src/raft/index.ts";
import { runSeeds } from "../../mutations/seed-block.ts";

const NODES = ["a1", "a2", "a3"];
const NARROW_SEEDS = Array.from({ length: 400 }, (_, at) => `${at + 1}`).filter(
  (seed) => generateSettings(seed, { system: "members" }).network.bytesPerMs !== undefined,
);

/** The rule that three members break on links of 100 kB/s, without any fault. */
function ruleBrokenBy(transport: TransportKind): string | undefined {
  const settings: RunSettings = {
    ...defaultSettings,
    nodes: NODES,
    voters: NODES,
    raft: { ...defaultSettings.raft, transport },
    network: { ...defaultSettings.network, bytesPerMs: 100 },
    database: defaultDatabase,
    safetyMs: 2000,
  };
  return runScenario({ seed: "1", settings, liveness: true, decisions: [] }).violation?.rule;
}

test("a saturated link deposes the leader with the datagram transport, but not with the stream transport", () => {
  assert.equal(ruleBrokenBy("datagram"), "R21 a full link deposes no leader");
  assert.equal(ruleBrokenBy("stream"), undefined);
});

test("most seeds of the members simulation use the stream transport, as the server does", () => {
  const seeds = Array.from({ length: 500 }, (_, at) => generateSettings(`${at + 1}`, { system: "members" }));
  const share = seeds.filter(({ raft }) => raft.transport === "stream").length / seeds.length;
  assert.ok(share > 0.85 && share < 0.95, `${share} of the seeds have streams`);
});

test("a seed with limited bandwidth replays from its scenario file", () => {
  const [seed = ""] = NARROW_SEEDS;
  const report = simulateSeed(seed, { system: "members", record: true });
  assert.equal(report.violation, undefined, `replay: keelson simulate --system members --seed ${seed}`);
  const text = formatScenarioFile({ scenario: scenarioOf(report), expect: "passes" }, { keelson: "test" });
  assert.equal(runScenario(parseScenarioFile(text, "file").scenario).traceHash, report.traceHash);
});

test("the simulator detects a leader that resends entries that are still buffered in a stream", async () => {
  const find = "  progress.ticksSinceOvertaking = 0;\n";
  const replace = `${find}  progress.nextIndex = progress.matchIndex + 1;\n`;
  const patches = [{ file: "src/raft/stream-transport.ts", find, replace }];
  // The bug can also stall a cluster, which breaks a liveness rule first. The search then continues with the next seed.
  const rule = "R21 entries are sent once";
  for (let seeds = NARROW_SEEDS; seeds.length > 0;) {
    const result = await runSeeds({ system: "members", patches }, seeds);
    if (result.found?.rule === rule) return;
    seeds = seeds.slice(result.seeds);
  }
  assert.fail(`no seed breaks the rule "${rule}"`);
});
