// Injected bugs in the write-ahead log.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const logBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "log-cut-off-at-damage",
      number: 63,
      does: "a log that is corrupt in the middle is truncated there, and the member keeps running",
      kind: "D",
      ceiling: 500,
    },
    [
      "db/wal/recovery.ts",
      "      throw new CorruptionError(\n        segmentName(number - 1),\n",
      "      if (number > 0) break;\n      throw new CorruptionError(\n        segmentName(number - 1),\n",
    ],
    [
      "db/wal/recovery.ts",
      "  const last = run[run.length - 1] ?? 0;\n",
      "  const last = segments[segments.length - 1]?.number ?? 0;\n",
    ],
    [
      "db/wal/recovery.ts",
      "    ...rewritten,\n",
      '    ...rewritten,\n    ...run.filter((number) => number > last).map((number) => ({ type: "remove" as const, name: segmentName(number) })),\n',
    ],
  ),
  memberBug(
    {
      name: "failed-sync-trusted",
      number: 64,
      does: "after a failed sync a member starts again and trusts what it reads",
      kind: "D",
      ceiling: 500,
    },
    [
      "db/wal/recovery.ts",
      "const isClean = tornBytes === 0 && mark.sequence === end.sequence - 1;",
      "const isClean = tornBytes === 0;",
    ],
  ),
  memberBug(
    {
      name: "segment-name-not-synced",
      number: 65,
      does: "a new segment is written to without a sync of the directory",
      kind: "D",
      ceiling: 300,
    },
    [
      "db/wal/wal.ts",
      '    { type: "rename", from, to },\n    { type: "sync-directory" },\n',
      '    { type: "rename", from, to },\n',
    ],
  ),
  memberBug(
    {
      name: "snapshot-name-not-synced",
      number: 65,
      does: "a snapshot counts as durable without a sync of the directory",
      kind: "D",
      ceiling: 500,
    },
    ["db/wal/snapshot-file.ts", '  yield { type: "sync-directory" };\n', ""],
  ),
  memberBug(
    {
      name: "entries-after-hard-state",
      number: 67,
      does: "the commit index reaches the disk before the entries that it covers",
      kind: "D",
      ceiling: 500,
    },
    [
      "db/wal/wal.ts",
      "    const operations = this.write(items, previous);\n",
      '    const isPromise = (item: Item): boolean => item.type === "hard state";\n    const parts = [items.filter(isPromise), items.filter((item) => !isPromise(item))].filter(({ length }) => length > 0);\n    const operations = parts.flatMap((part, at) => {\n      if (at > 0) previous.hardState = position.hardState;\n      return this.write(part, previous);\n    });\n',
    ],
    [
      "db/wal/log-position.ts",
      "return item.hardState.commitIndex > this.lastIndex\n",
      "return item.hardState.commitIndex < 0\n",
    ],
  ),
  memberBug(
    {
      name: "endless-snapshots",
      number: 801,
      does: "the leader retains its log only until a follower has installed the snapshot, so the follower needs another one",
      kind: "L",
      ceiling: 200,
    },
    [
      "db/replica/snapshots/log-compactor.ts",
      "return Math.min(...this.followers.poll().map(({ index }) => index));",
      "return this.node.isSendingSnapshot ? 0 : Number.POSITIVE_INFINITY;",
    ],
    [
      "db/replica/snapshots/log-retention.ts",
      "if (!archive.continuesFrom(follower.resumeIndex)) continue;",
      "if (!archive.continuesFrom(follower.resumeIndex) || !follower.needsSnapshot) continue;",
    ],
  ),
  memberBug(
    {
      name: "retained-damage-stops-leader",
      number: 293,
      needsScenario: true,
      does: "a leader stops because a segment that it keeps only for a follower is damaged",
      kind: "L",
      ceiling: 500,
    },
    ["db/replica/snapshots/wal-archive.ts", "observer.logUnreadable?.(result.damage);", "wal.fail(result.damage);"],
  ),
  memberBug(
    {
      name: "vote-waits-for-next-record",
      number: 233,
      does: "a vote without a term change is not written until the next record, like a commit index",
      kind: "D",
      ceiling: 1000,
    },
    [
      "db/wal/wal.ts",
      "a.currentTerm === b.currentTerm && a.votedFor === b.votedFor;",
      "a.currentTerm === b.currentTerm;",
    ],
  ),
];
