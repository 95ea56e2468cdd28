import assert from "node:assert/strict";
import test from "node:test";
import { searchSeeds } from "../../../test/support/seed-range.ts";
import type { TraceEvent } from "../trace/index.ts";
import { defaultSettings } from "./scenario.ts";
import { simulateSeed } from "./simulate-seed.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";

test("simulateSeed replays a subset of the recorded decisions without a violation", () => {
  const { settings, safetyMs, decisions = [] } = simulateSeed(seed, { voters: 3, record: true });
  assert.ok(decisions.length > 100, `${decisions.length} decisions`);
  for (const keep of [0, 2, 3, 5]) {
    const schedule = decisions.filter((_, at) => keep > 0 && at % keep === 0);
    const { violation, operations } = simulateSeed(seed, { settings, safetyMs, schedule });
    assert.equal(violation, undefined, `seed ${seed} with every ${keep}th decision`);
    if (keep > 0) assert.ok(operations > 0, "operations are decisions too");
  }
});

test("replaying an empty schedule injects no faults, and elects exactly one leader", () => {
  const { violation, coverage } = simulateSeed(seed, { settings: defaultSettings, schedule: [] });
  assert.equal(violation, undefined);
  assert.deepEqual([coverage["messages lost"], coverage["crashes at any time"]], [undefined, undefined]);
  assert.equal(coverage["elections won"], 1, `seed ${seed}`);
});

test("a simulator trace starts with the run event, and its timestamps never decrease", async () => {
  const missing = new Set(["send", "deliver", "drop", "state", "persist", "client-invoke", "client-return"]);
  await searchSeeds("every type of event", 50, (each) => {
    const events: TraceEvent[] = [];
    const { traceHash } = simulateSeed(`${each}`, { trace: (event) => events.push(event) });
    assert.equal(traceHash, simulateSeed(`${each}`).traceHash, "tracing changes nothing");
    assert.equal(events[0]?.type, "run");
    let before = 0;
    for (const { at, type } of events) {
      assert.ok(at >= before, `seed ${each}: ${at} after ${before}`);
      before = at;
      missing.delete(type);
    }
    return missing.size === 0;
  });
});
