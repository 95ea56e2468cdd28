// Injected bugs in watches.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const watchBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "slow-watcher-skips-silently",
      number: 56,
      does: "a watcher that is behind the compaction revision skips ahead without an error",
      kind: "S",
      ceiling: 500,
    },
    [
      "db/mvcc/watch/watchable-store.ts",
      "if (this.isCompacted(first)) this.endCompacted(first);",
      "if (first.next < this._store.compactRevision) first.next = this._store.compactRevision;",
    ],
  ),
  memberBug(
    {
      name: "watch-goes-back-in-time",
      number: 58,
      does: "a watch from a revision that the member has not applied yet starts at the current revision",
      kind: "S",
      ceiling: 500,
    },
    [
      "db/mvcc/watch/watch-stream.ts",
      "next: startRevision > 0 ? startRevision : revision + 1,",
      "next: startRevision > 0 ? Math.min(startRevision, revision) : revision + 1,",
    ],
  ),
  memberBug(
    {
      name: "progress-ahead-of-events",
      number: 59,
      does: "a progress notification is sent to a watcher that has not received all earlier events",
      kind: "S",
      ceiling: 500,
    },
    [
      "db/mvcc/watch/watch-stream.ts",
      "      this.watchable.isSynced(watcher) && (watcher.request.startRevision ?? 0) <= revision;",
      "      (watcher.request.startRevision ?? 0) <= revision;",
    ],
  ),
  memberBug(
    {
      name: "previous-version-of-the-present",
      number: 208,
      does: "an event's prevKv is read relative to the current revision instead of the event's revision",
      kind: "S",
      ceiling: 300,
    },
    [
      "db/mvcc/watch/history.ts",
      "const version = state.index.at(textOf(kv.key), before);",
      "const version = state.index.at(textOf(kv.key), state.revision - 1);",
    ],
  ),
  memberBug(
    {
      name: "portion-taken-for-all",
      number: 211,
      does: "a watcher is considered synced after reading only one batch of its missed events",
      kind: "S",
      ceiling: 500,
    },
    [
      "db/mvcc/watch/watchable-store.ts",
      "watcher.next = Math.max(watcher.next, reached + 1);",
      "watcher.next = Math.max(watcher.next, this._store.revision + 1);",
    ],
  ),
  memberBug(
    {
      name: "synced-one-too-early",
      number: 224,
      does: "a watcher that still needs the latest revision is considered synced",
      kind: "S",
      ceiling: 100,
    },
    [
      "db/mvcc/watch/watchable-store.ts",
      "    if (watcher.next > this._store.revision) {\n      this.synced.add(watcher);\n",
      "    if (watcher.next >= this._store.revision) {\n      this.synced.add(watcher);\n",
    ],
  ),
  memberBug(
    {
      name: "watchers-not-told-of-new-store",
      number: 225,
      does: "watchers miss the events between a member's old store and the snapshot that replaces it",
      kind: "S",
      ceiling: 200,
    },
    [
      "db/mvcc/watch/watchable-store.ts",
      "      this.unsynced.add(watcher);\n    }\n    this.synced.clear();\n",
      "    }\n",
    ],
  ),
];
