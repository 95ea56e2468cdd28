import assert from "node:assert/strict";
import { test } from "node:test";
import { defragmentAfterStart } from "./start-defragment.ts";

test("the store is defragmented at startup only if its unused space reaches the threshold", async () => {
  for (const [bytesMin, expected] of [
    [0, []],
    [61, ["Skipping defragmentation"]],
    [60, ["defragment", "defragmented the store"]],
  ] as const) {
    const events: string[] = [];
    const status = { raftIndex: 1, raftAppliedIndex: 1, dbSize: 100, dbSizeInUse: 40, quotaBytes: 0 };
    const maintenance = { defragment: async () => void events.push("defragment"), snapshot: assert.fail };
    const log = {
      info: (...line: unknown[]) => void events.push(String(line.at(-1))),
      warn: () => assert.fail("a warning"),
    };
    await defragmentAfterStart({ status: () => status, maintenance }, { bytesMin, log });
    assert.deepEqual(events, expected);
  }
});
