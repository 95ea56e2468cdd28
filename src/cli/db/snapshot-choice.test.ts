import assert from "node:assert/strict";
import { test } from "node:test";
import { conflictWithNewest } from "./snapshot-choice.ts";
import type { Snapshot } from "./snapshot-retention.ts";

/**
 * "1b<a@5" is a snapshot of cluster 1 with history b, restored from history a, at revision 5. "<?" is a restore from a
 * file without a history, "1@5" is from an earlier release, and "@5" is from etcd. "1b!a@5" was forced from history a.
 */
function snapshotOf(text: string): Snapshot {
  if (text === "damaged") return { file: text, bytes: 0, origin: text };
  const [, cluster, history, root, source, digits] =
    /^(\d)?([a-f])?(?:!(.))?(?:<(.))?@(\d+)$/.exec(text) ?? assert.fail(text);
  const idOf = (letter: string | undefined) => (letter === undefined ? undefined : BigInt(`0x${letter}`));
  const revision = Number(digits);
  if (cluster === undefined) return { file: text, bytes: 0, origin: "unknown", revision };
  const restoredHistory = source === "?" ? "unknown" : idOf(source);
  const origin = {
    clusterId: BigInt(cluster),
    historyId: idOf(history),
    rootHistory: idOf(root),
    restoredHistory,
    revision,
  } as const;
  return { file: text, bytes: 0, origin, revision };
}

for (const [situation, oldestFirst, conflict] of [
  ["one cluster", "1a@5 damaged 1a@9 1a@9", undefined],
  ["an empty replacement", "1a@5 1a@9 1b@1", "1a@9"],
  ["a replacement that has passed the lost revision", "1a@9 1b@1 1b@50", "1a@9"],
  ["a wrong date, or a volume that was rolled back", "1a@7 1a@9 1a@5", "1a@9"],
  ["a recovery", "1a@9 1b@50 2c<a@109", undefined],
  ["two recoveries", "1a@9 1b@1 2c<a@109 1d@1 3e<c@209", undefined],
  ["a recovery after an abandoned cluster", "1a@3 1b@9 2c<b@109", undefined],
  ["a recovery from a file without a history", "1a@9 1b@1 2c<?@109", undefined],
  ["a repeated recovery with a larger bump", "1a@9 2b<a@150 3c<a@209", undefined],
  ["a repeated recovery that reuses revisions", "1a@9 2b<a@150 3c<a@109", "2b<a@150"],
  ["the loss of a recovered cluster", "1a@9 2b<a@109 1c@500", "2b<a@109"],
  ["a restore of the empty replacement", "1a@9 1b@1 2c<b@101", "1a@9"],
  ["a copy of an unrelated cluster", "1a@9 2c<b@109", "1a@9"],
  ["a copy whose source keeps running", "1a@9 2b<a@109 1a@20 2b<a@110", "2b<a@109"],
  ["two forcings", "1a@9 1b!a@109 1d!a@309", undefined],
  ["a recovery and a forcing", "1a@9 2c!b<a@209", undefined],
  ["the forcing of an empty replacement", "1a@9 1c!b@109", "1a@9"],
  ["an upgrade", "2@3 1@5 1a@9", undefined],
  ["a rollback", "1@5 1a@7 1@9", undefined],
  ["an upgrade and a recovery", "1@5 2b<a@109", undefined],
  ["the replacement of a cluster of an earlier release", "1@9 2a@50", "1@9"],
  ["an empty replacement under an earlier release", "1@9 1@1", "1@9"],
  ["a replacement with members of both releases", "1a@9 1@20 1b@50", "1a@9"],
  ["a migration from etcd", "@9 1a<?@9", undefined],
  ["an empty cluster in place of etcd", "@9 1a@1", "@9"],
] as const)
  test(`after ${situation}, ${conflict ?? "no snapshot"} conflicts with the newest`, () => {
    const series = oldestFirst.split(" ").map(snapshotOf).toReversed();
    assert.equal(conflictWithNewest(series)?.snapshot.file, conflict);
  });
