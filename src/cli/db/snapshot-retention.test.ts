import assert from "node:assert/strict";
import { test } from "node:test";
import { deletableSnapshots, type Snapshot, selectToFreeSpace } from "./snapshot-retention.ts";

/** Builds 10-byte snapshots, newest first and named by index. "1@5" means cluster 1 at revision 5. A "?" marks it as unconfirmed. */
function seriesOf(...origins: readonly string[]): readonly Snapshot[] {
  return origins.map((text, position) => {
    const [id = "", revision] = text.replace("?", "").split("@");
    const origin =
      text === "unknown" || text === "damaged" ? text : { clusterId: BigInt(id), revision: Number(revision) };
    return { file: `${position}`, bytes: 10, origin, isUnconfirmed: text.endsWith("?") };
  });
}

const positionsOf = (snapshots: readonly Snapshot[] | undefined) => snapshots?.map(({ file }) => Number(file));

for (const [name, origins, expected] of [
  ["retention keeps a cluster's newest snapshot", ["1@9", "1@9", "1@5"], [1, 2]],
  [
    "retention keeps another cluster's last snapshot, regardless of its revision",
    ["2@90", "2@80", "1@9", "1@5"],
    [1, 3],
  ],
  ["retention keeps both sides of a fall in the revision", ["1@2", "1@1", "1@9", "1@5"], [3]],
  ["a revision that has caught up does not supersede a rollback", ["1@50", "1@20", "1@1", "1@9", "1@5"], [1, 4]],
  ["other files do not hide a rollback", ["1@50", "1@1", "damaged", "2@3", "1@1?", "1@9"], [2, 4]],
  ["an unconfirmed snapshot supersedes only unconfirmed ones", ["1@20?", "1@20?", "1@10?", "1@9"], [1, 2]],
  ["an unconfirmed snapshot that lags is not a rollback", ["1@20", "1@1?", "1@9"], [1, 2]],
  ["of several isolated members, the most advanced stays", ["1@11?", "1@12?", "1@13?", "1@9"], [0, 1]],
  ["an unconfirmed snapshot stays if its cluster is lost", ["2@50", "1@12?", "1@9"], []],
  ["an unconfirmed snapshot stays if its cluster is rolled back", ["1@50", "1@10", "1@12?", "1@9"], [3]],
  ["retention keeps the last snapshot of an unknown cluster", ["1@2", "unknown", "unknown"], [2]],
  ["a corrupt snapshot does not supersede an intact snapshot", ["damaged", "1@9", "damaged"], [0, 2]],
] as const)
  test(name, () => assert.deepEqual(positionsOf(deletableSnapshots(seriesOf(...origins))), expected));

test("--make-room deletes the oldest snapshots first, and only if that frees enough space", () => {
  const series = seriesOf("2@3", "2@2", "2@1", "1@9", "1@5");
  const results = [1, 10, 11, 30, 31].map((bytes) => positionsOf(selectToFreeSpace(series, bytes)));
  assert.deepEqual(results, [[4], [4], [4, 2], [4, 2, 1], undefined]);
});

test("--make-room keeps the highest revision of a history, so an unconfirmed snapshot cannot block later saves", () => {
  assert.deepEqual(positionsOf(selectToFreeSpace(seriesOf("1@5?", "1@9"), 10)), [0]);
  assert.deepEqual(positionsOf(selectToFreeSpace(seriesOf("1@12?", "1@9", "1@5"), 20)), [2, 1]);
  const unconfirmed = { isUnconfirmed: true };
  assert.deepEqual(positionsOf(selectToFreeSpace(seriesOf("1@12?", "1@9", "1@5"), 10, unconfirmed)), [2]);
  assert.equal(selectToFreeSpace(seriesOf("1@12?", "1@9", "1@5"), 20, unconfirmed), undefined);
  assert.equal(selectToFreeSpace(seriesOf("2@12?", "1@9"), 10), undefined);
});
