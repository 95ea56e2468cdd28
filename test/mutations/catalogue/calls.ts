// Injected bugs in API features such as permissions, alarms, range filters, transactions and watch cancellation.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

/** A safety bug that 500 seeds must find. */
function callBug(number: number, name: string, does: string, change: readonly [string, string, string]): PlantedBug {
  return memberBug({ name, number, does, kind: "S", ceiling: 500 }, change);
}

export const callBugs: readonly PlantedBug[] = [
  callBug(330, "previous-value-needs-no-read", "a write returns the previous value to a user who may not read it", [
    "db/auth/accesses.ts",
    '    if (part.request.prevKv === true) yield { mode: "read", keys };\n',
    "",
  ]),
  callBug(331, "old-password-still-signed-in", "a new password leaves the user's tokens valid", [
    "db/auth/auth-state.ts",
    "{ ...user, passwordHash, since: this.revision + 1 }",
    "{ ...user, passwordHash }",
  ]),
  callBug(332, "grants-cached-too-long", "a change of a role doesn't clear the cache of permissions", [
    "db/auth/auth-state.ts",
    "    this.grants.clear();\n",
    "",
  ]),
  callBug(333, "alarm-replaces-others", "a change of one alarm drops the others of its member or its type", [
    "db/replica/cluster/cluster-state.ts",
    "memberId !== alarm.memberId || type !== alarm.type",
    "memberId !== alarm.memberId && type !== alarm.type",
  ]),
  callBug(334, "filter-excludes-its-bound", "a range omits the keys that were created at its maximum create revision", [
    "db/mvcc/range.ts",
    "createRevision <= maxCreateRevision",
    "createRevision < maxCreateRevision",
  ]),
  callBug(335, "last-key-decides-comparison", "a range comparison succeeds if it holds for the last key", [
    "db/mvcc/txn.ts",
    "if (!holdsForAll) return;",
    "",
  ]),
  callBug(336, "compaction-ends-open-range", "a range fails if its revision is compacted while it is being read", [
    "db/mvcc/range.ts",
    "this.at < compactRevision && !openReads.has(this)",
    "this.at < compactRevision",
  ]),
  callBug(337, "cancellation-empties-stream", "cancelling a watcher drops the queued events of the others", [
    "db/mvcc/watch/watch-stream.ts",
    "this.queue.filter((response) => response.watchId !== watchId)",
    "[]",
  ]),
  callBug(338, "anyone-updates-a-member", "a user without the role root may change a member's addresses", [
    "db/replica/applier.ts",
    ' || command.type === "member-update" || command.type === "alarm"',
    ' || command.type === "alarm"',
  ]),
  callBug(
    339,
    "failure-branch-keeps-deleted-key",
    "a failure branch may keep the value of a key that was just deleted",
    ["db/mvcc/check-request.ts", "mayKeepDeleted(failure, deleted)", "mayKeepDeleted(failure, [])"],
  ),
  callBug(340, "users-applied-before-commit-is-durable", "a crash reverts a member to older permissions", [
    "db/replica/ready-pipeline.ts",
    "return index <= this.recoveredCommitIndex || index <= this.wal.durableCommitIndex;",
    "return true;",
  ]),
  callBug(341, "large-revision-holds-no-history", "a compaction after a large revision cancels synced watchers", [
    "db/mvcc/watch/watchable-store.ts",
    "    for (const watcher of watchers) this.hold.add(watcher);\n",
    "",
  ]),
];
