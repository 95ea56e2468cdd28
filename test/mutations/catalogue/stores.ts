// Injected bugs in the MVCC store: revisions, compaction, recovery after a restart, and snapshot contents.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const storeBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "index-committed-after-rows",
      number: 51,
      does: "the applied index is committed after its rows instead of atomically with them",
      kind: "D",
      ceiling: 300,
    },
    [
      "db/mvcc/store.ts",
      '    writeNumber(this.state.buffer, "consistent_index", appliedIndex);\n    writeNumber(this.state.buffer, "revision", this.state.revision);\n',
      '    writeNumber(this.state.buffer, "revision", this.state.revision);\n    this.state.buffer.commit();\n    writeNumber(this.state.buffer, "consistent_index", appliedIndex);\n',
    ],
  ),
  memberBug(
    {
      name: "revision-counted-from-puts",
      number: 52,
      does: "a restart derives the revision from the last put, so the revision decreases after a deletion",
      kind: "S",
      ceiling: 500,
    },
    ["db/mvcc/store-state.ts", "      revision = at.main;\n", "      if (!tombstone) revision = at.main;\n"],
    ["db/mvcc/store-state.ts", '  const saved = readNumber(buffer, "revision") ?? 1;\n', "  const saved = revision;\n"],
    [
      "db/mvcc/store-state.ts",
      '  assert(saved >= revision && saved >= scheduled, "the store\'s revision is not below that of its records");\n',
      "",
    ],
  ),
  memberBug(
    {
      name: "leases-not-in-snapshot",
      number: 53,
      does: "a snapshot from the leader omits the leases",
      kind: "S",
      ceiling: 200,
    },
    [
      "db/mvcc/snapshot.ts",
      '    for (const [key, value] of view.range(table, table === "key" ? { to: keysTo } : {})) {\n',
      '    for (const [key, value] of table === "lease" ? [] : view.range(table, table === "key" ? { to: keysTo } : {})) {\n',
    ],
    ["db/mvcc/store-state.ts", "if (checksum !== committedChecksum)", "if (checksum !== checksum)"],
  ),
  memberBug(
    {
      name: "compaction-takes-its-own-tombstone",
      number: 202,
      does: "compaction removes a tombstone at the compaction revision, which a watcher may still request",
      kind: "S",
      ceiling: 200,
    },
    ["db/mvcc/key-history.ts", "    if (changes[change + VERSION] === TOMBSTONE) return change;\n", ""],
    [
      "db/mvcc/key-history.ts",
      "this.older === undefined && this.outlives(at)",
      "this.older === undefined && this.isLive",
    ],
  ),
  memberBug(
    {
      name: "compaction-one-too-far",
      number: 219,
      does: "compaction removes records up to one revision beyond the requested one",
      kind: "S",
      ceiling: 200,
    },
    ["db/mvcc/compaction.ts", "state.index.compact(revision, {", "state.index.compact(revision + 1, {"],
  ),
  memberBug(
    {
      name: "tombstone-deleted-first",
      number: 257,
      does: "compaction deletes a tombstone before the puts of its key, so a crash in between resurrects the key",
      kind: "S",
      ceiling: 500,
    },
    ["db/mvcc/deletion-queue.ts", "return one.main - other.main ||", "return other.main - one.main ||"],
  ),
  memberBug(
    {
      name: "versions-counted-from-restart",
      number: 221,
      does: "after a restart, the version of a key whose creation was compacted restarts from 1",
      kind: "S",
      ceiling: 200,
    },
    [
      "db/mvcc/index-loader.ts",
      "history.restore(revision, record);",
      "history.restore(revision, { ...record, version: 1 });",
    ],
  ),
];
