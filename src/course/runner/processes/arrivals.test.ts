import assert from "node:assert/strict";
import { test } from "node:test";
import { ArrivalQueue } from "./arrivals.ts";

test("Arrivals returns datagrams round-robin by replica, regardless of socket read order", () => {
  const arrivals = new ArrivalQueue<string>();
  assert.ok(arrivals.isEmpty);
  for (const [from, datagram] of [
    ["0000", "hello of 0"],
    ["0000", "early message"],
    ["0000", "another"],
    ["0001", "hello of 1"],
    ["0002", "hello of 2"],
    ["0002", "vote"],
  ] as const) {
    arrivals.add(from, datagram);
  }
  assert.ok(!arrivals.isEmpty);
  assert.deepEqual(
    arrivals.take().map(({ datagram }) => datagram),
    ["hello of 0", "hello of 1", "hello of 2", "early message", "vote", "another"],
  );
  assert.ok(arrivals.isEmpty);
  assert.deepEqual(arrivals.take(), []);
});
