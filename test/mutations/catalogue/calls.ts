// Injected bugs in range filters and in the validation of transactions.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

/** A safety bug that 500 seeds must find. */
function callBug(number: number, name: string, does: string, change: readonly [string, string, string]): PlantedBug {
  return memberBug({ name, number, does, kind: "S", ceiling: 500 }, change);
}

export const callBugs: readonly PlantedBug[] = [
  callBug(334, "filter-excludes-its-bound", "a range omits the keys that were created at its maximum create revision", [
    "db/mvcc/range.ts",
    "createRevision <= maxCreateRevision",
    "createRevision < maxCreateRevision",
  ]),
  callBug(
    339,
    "failure-branch-keeps-deleted-key",
    "a failure branch may keep the value of a key that was just deleted",
    ["db/mvcc/check-request.ts", "mayKeepDeleted(failure, deleted)", "mayKeepDeleted(failure, [])"],
  ),
];
