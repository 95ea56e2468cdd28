import assert from "node:assert/strict";
import { test } from "node:test";
import { DeletionBudget } from "./deletion-budget.ts";

const MIB = 1024 * 1024;

test("deletions count against the DeletionBudget until their commit is flushed", () => {
  const budget = new DeletionBudget();
  budget.renew(9 * MIB, 0);
  budget.spend(256);
  budget.renew(9 * MIB, 0);
  assert.equal(budget.needsCommit, true);
  budget.recordCommit(1);
  budget.recordCommit(2);
  budget.renew(9 * MIB, 2);
  assert.deepEqual([budget.isExhausted, budget.needsCommit], [true, false]);
  budget.renew(9 * MIB, 1);
  assert.equal(budget.remaining, 256);
});

test("DeletionBudget permits no deletions on a nearly full disk", () => {
  const budget = new DeletionBudget();
  budget.renew(MIB, 0);
  assert.equal(budget.isExhausted, true);
});

test("a measurement in the background may miss deletions that are flushed before its result arrives", () => {
  const budget = new DeletionBudget();
  budget.spend(100);
  budget.beginMeasurement(0);
  budget.spend(50);
  budget.recordCommit(1);
  budget.renew(9 * MIB, 0);
  assert.equal(budget.remaining, 256 - 150);
});
