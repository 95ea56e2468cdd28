import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { dataLayout } from "./layout.ts";
import { countRepair, fitsBudget, recentRepairs } from "./repair-budget.ts";

const HOUR_MS = 3_600_000;
const at = (hours: number, formerId?: string) => ({ atMs: Date.UTC(2026, 0, 1) + hours * HOUR_MS, formerId });

function afterThreeRepairs() {
  const layout = dataLayout({ dataDir: temporaryDirectory(), walDir: undefined });
  for (const repair of [at(0, "a"), at(1), at(2, "c")]) {
    assert.ok(fitsBudget(layout, repair, NODE_FILES));
    countRepair(layout, repair, NODE_FILES);
  }
  return layout;
}

test("the repair limit allows three repairs in any 24 hours, even if the clock is set back", () => {
  const layout = afterThreeRepairs();
  const fits = [3, 23.9, 24, -100].map((hours) => fitsBudget(layout, at(hours, "d"), NODE_FILES));
  assert.deepEqual(fits, [false, false, true, false]);
});

test("a repair that is resumed after a crash counts once toward the limit", () => {
  const layout = afterThreeRepairs();
  assert.ok(fitsBudget(layout, at(3, "c"), NODE_FILES));
  countRepair(layout, at(3, "c"), NODE_FILES);
  assert.equal(recentRepairs(layout, at(3).atMs, NODE_FILES).length, 3);
});

test("the repair history keeps only the last day, and counts a corrupt line as a repair", () => {
  const layout = afterThreeRepairs();
  countRepair(layout, at(48, "d"), NODE_FILES);
  assert.equal(readFileSync(layout.repairs, "utf8"), "2026-01-03T00:00:00.000Z d\n");
  writeFileSync(layout.repairs, "\0\0\0\n");
  assert.equal(recentRepairs(layout, at(48).atMs, NODE_FILES).length, 1);
});
