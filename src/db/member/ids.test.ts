import assert from "node:assert/strict";
import { test } from "node:test";
import { deriveClusterId, deriveMemberId, idText } from "./ids.ts";

test("member and cluster IDs match etcd 3.4.23 for the same --initial-cluster and token", () => {
  const ids = [52380, 52390, 52391].map((port) => deriveMemberId([`http://127.0.0.1:${port}`], "tok"));
  assert.deepEqual(ids.map(idText), ["4fdaeffbb51329c5", "73ca6c2209f682b0", "5bd930f182cb41b2"]);
  assert.equal(idText(deriveClusterId(ids)), "41b45fc11632cafa");
});

test("derived IDs depend on the token and the time, but not on the order of URLs or members", () => {
  const id = deriveMemberId(["http://a:1", "http://b:1"], "t");
  assert.equal(deriveMemberId(["http://b:1", "http://a:1"], "t"), id);
  assert.notEqual(deriveMemberId(["http://a:1", "http://b:1"], "u"), id);
  assert.notEqual(deriveMemberId(["http://a:1", "http://b:1"], "t", 1_700_000_000), id);
  assert.equal(deriveClusterId([1n, 2n]), deriveClusterId([2n, 1n]));
});

test("clusters that were restored from different backups have different ids", () => {
  const ids = ["", "00".repeat(32), "01".repeat(32)].map((backup) => deriveClusterId([1n, 2n], backup));
  assert.equal(new Set(ids).size, 3);
  assert.equal(ids[0], deriveClusterId([1n, 2n]));
});
