// Tests how the torture test measures write outages.
import assert from "node:assert/strict";
import { test } from "node:test";
import { outagesByKind, timeWithoutService } from "./outages.ts";

test("an outage ends with the first acknowledged write that was sent after the fault", () => {
  const writes = [
    { sentAt: 5, at: 12 }, // in flight when the first fault starts
    { sentAt: 11, at: 60 },
    { sentAt: 20, at: 40 },
    { sentAt: 100, at: 103 },
  ];
  const faults = [
    { kind: "kill", at: 10 },
    { kind: "kill", at: 100 },
    { kind: "stop", at: 30 },
  ];
  assert.deepEqual(outagesByKind(faults, writes), [
    { kind: "kill", count: 2, median: 3, p99: 30, worst: 30 },
    { kind: "stop", count: 1, median: 73, p99: 73, worst: 73 },
  ]);
});

test("an outage is infinite if no write is acknowledged after the fault", () => {
  assert.equal(outagesByKind([{ kind: "kill", at: 1 }], [])[0]?.worst, Number.POSITIVE_INFINITY);
});

test("timeWithoutService sums the long gaps between acknowledgements within a period", () => {
  const writes = [0, 100, 1100, 1400, 1500, 3500].map((at) => ({ sentAt: at - 1, at }));
  assert.equal(timeWithoutService(writes, { from: 0, to: 3600 }, 3600), 1000 + 2000);
  assert.equal(timeWithoutService(writes, { from: 600, to: 1600 }, 3600), 500 + 100);
  assert.equal(timeWithoutService(writes, { from: 1100, to: 1500 }, 3600), 0);
  assert.equal(timeWithoutService(writes, { from: 3000, to: 5000 }, 5000), 500 + 1500, "service has not returned");
  assert.equal(timeWithoutService([], { from: 10, to: 50 }, 50), 40);
});
