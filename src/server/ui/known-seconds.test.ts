import assert from "node:assert/strict";
import { test } from "node:test";
import { lastSamples, mergeActivity, secondsMissing } from "./known-seconds.ts";
import type { MemberReport } from "./status.ts";

function figures(run: string, from: number, to: number): MemberReport {
  const seconds = Array.from({ length: to - from + 1 }, (_, place) => ({
    at: (from + place) * 1000,
    reads: 0,
    writes: from + place,
    latencies: [],
  }));
  const standing = { at: 0, role: "follower", term: 1 } as const;
  const indexes = { commitIndex: 0, appliedIndex: 0, lastIndex: 0, revision: 1, compactRevision: -1 };
  const size = { keys: 0, databaseBytes: 0, quotaBytes: 0 };
  return { now: to * 1000, run, standing, ...indexes, ...size, alarms: [], seconds, standings: [], links: [] };
}

test("the activity cache merges a partial report with the earlier samples", () => {
  const known = mergeActivity(figures("a", 98, 102), mergeActivity(figures("a", 1, 100), undefined));
  assert.deepEqual(
    known.seconds.map(({ writes }) => writes),
    Array.from({ length: 102 }, (_, place) => place + 1),
  );
  assert.deepEqual(
    lastSamples(known.seconds, 2).map(({ writes }) => writes),
    [101, 102],
  );
  assert.deepEqual(lastSamples(known.seconds, 0), []);
});

test("the activity cache is bounded, and is cleared when the member restarts", () => {
  assert.equal(mergeActivity(figures("a", 301, 600), figures("a", 1, 300)).seconds.length, 320);
  assert.equal(mergeActivity(figures("b", 1, 2), figures("a", 1, 300)).seconds.length, 2);
  assert.deepEqual([undefined, 400, 1e9].map(secondsMissing), [320, 3, 320]);
});
