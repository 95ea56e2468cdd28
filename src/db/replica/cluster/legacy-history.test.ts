import assert from "node:assert/strict";
import { test } from "node:test";
import { legacyFactsOf } from "./legacy-history.ts";

test("the marks of a restore become the parent and the source", () => {
  const marks = { restoredFrom: 1n, restoredHistory: 2n, restoreToken: "prod-2" };
  assert.deepEqual(legacyFactsOf(marks, {}), {
    parent: 2n,
    source: { clusterId: 1n, historyId: 2n, token: "prod-2" },
    compactsByDefault: false,
  });
  assert.equal(legacyFactsOf({}, {}).source, undefined);
});

test("a cluster that was bootstrapped with the flag before 0.8.0 compacts only while it still asks for if-new", () => {
  const compacts = (...args: Parameters<typeof legacyFactsOf>): boolean => legacyFactsOf(...args).compactsByDefault;
  assert.equal(compacts({ compactsUnderPressure: true }, {}), false);
  assert.equal(compacts({ compactsUnderPressure: true }, { asksIfNew: true }), true);
  assert.equal(compacts({ compactsByDefault: true }, {}), true);
  assert.equal(compacts({}, { asksIfNew: true }), false);
});
