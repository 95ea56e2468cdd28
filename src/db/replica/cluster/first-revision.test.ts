import assert from "node:assert/strict";
import { test } from "node:test";
import { RESTORED_REVISION_MAX } from "../../mvcc/index.ts";
import { firstRevision, REVISION_BUMP } from "./first-revision.ts";

const NOW = Date.UTC(2027, 0, 1);
const HOUR = 3_600_000;

function raised(revision: number, wallMs: number, recovery: { bump?: number; parentBeganAtMs?: number } = {}): number {
  return firstRevision({ bump: REVISION_BUMP, ...recovery }, { revision, wallMs }) ?? assert.fail("it is not raised");
}

test("the revision is 100 for each millisecond since 2026, whatever older data is recovered", () => {
  assert.equal(raised(5, NOW), 365 * 24 * HOUR * 100);
  assert.equal(raised(2e12, NOW + 1, { parentBeganAtMs: NOW - 1000 * HOUR }), 365 * 24 * HOUR * 100 + 100);
});

test("only a bump of 0 keeps the revision, and any other is a minimum", () => {
  assert.equal(firstRevision({ bump: 0 }, { revision: 5, wallMs: NOW }), undefined);
  assert.equal(raised(5, NOW, { bump: 7 }), raised(5, NOW));
  assert.equal(raised(5, 0, { bump: 7 }), 5 + REVISION_BUMP);
  assert.equal(raised(3e12, NOW, { bump: 1e12 }), 4e12);
});

test("repeated recoveries from the data of a recent recovery keep rising, until the clock takes over", () => {
  const data = raised(5, NOW) + 20;
  const after = (ms: number): number => raised(data, NOW + ms, { parentBeganAtMs: NOW });
  assert.ok(after(0) >= data + REVISION_BUMP);
  for (let ms = 0; ms < 8 * HOUR; ms += 60_000) assert.ok(after(ms + 1000) >= after(ms) + 50_000, `${ms}`);
  assert.equal(after(6 * HOUR), raised(5, NOW + 6 * HOUR));
});

test("an absurd clock or revision leaves a backup that can be restored", () => {
  assert.ok(raised(5, Date.UTC(200_000, 0, 1)) <= RESTORED_REVISION_MAX / 2);
  assert.ok(raised(5, NOW, { parentBeganAtMs: 0 }) === raised(5, NOW));
  assert.equal(raised(RESTORED_REVISION_MAX - 5, NOW), RESTORED_REVISION_MAX - 1);
});
