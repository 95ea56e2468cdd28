import assert from "node:assert/strict";
import { test } from "node:test";
import { growthViolations, type Sample } from "./trend.ts";

const MIB = 1024 * 1024;
const STEADY = { memory: 200 * MIB, disk: 100 * MIB, isDuringEvent: false, cpuSeconds: 1, puts: 1, bytes: 1 };

function judge(changesAt: (index: number) => Partial<Sample>): string {
  return growthViolations(Array.from({ length: 90 }, (_, index) => ({ ...STEADY, ...changesAt(index) }))).join();
}

test("the endurance check accepts growth during the warm-up", () => {
  assert.equal(
    judge((index) => ({ memory: Math.min(index, 30) * 10 * MIB })),
    "",
  );
});

test("the endurance check finds a memory leak", () => {
  assert.match(
    judge((index) => ({ memory: (100 + 2 * index) * MIB })),
    /peak memory grew/,
  );
});

test("the endurance check finds disk growth below the peaks that events cause", () => {
  const event = { disk: 250 * MIB, isDuringEvent: true };
  assert.match(
    judge((index) => (index % 10 === 0 ? event : { disk: (20 + 2 * index) * MIB })),
    /^peak disk use between/,
  );
});
