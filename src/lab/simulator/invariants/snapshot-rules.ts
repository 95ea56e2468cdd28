// The invariants of snapshots (§7).
import { type LogIndex, type Snapshot, sameMembership } from "../../../raft/index.ts";
import { committedMembership, type GroundTruth, violated } from "./ground-truth.ts";
import type { WatchedReplica } from "./watched-replica.ts";

/** R16, §7: a snapshot covers a committed prefix of the log, with its last term and its membership. */
export function checkSnapshotCommitted(truth: GroundTruth, { id }: WatchedReplica, snapshot: Snapshot): void {
  const { lastIncludedIndex: index, lastIncludedTerm, membership } = snapshot;
  const term = truth.committed[index - 1]?.term;
  if (term === undefined)
    violated("R16 snapshot of what is committed", `${id} has a snapshot at ${index}, which was never committed`);
  if (term !== lastIncludedTerm) {
    violated(
      "R16 snapshot's last term",
      `${id} has a snapshot at ${index} of term ${lastIncludedTerm}; the entry is of term ${term}`,
    );
  }
  const expected = committedMembership(truth, index);
  if (!sameMembership(membership, expected)) {
    const [actualText, expectedText] = [JSON.stringify(membership), JSON.stringify(expected)];
    violated(
      "R16 snapshot's membership",
      `${id} has a snapshot at ${index} with ${actualText}; the committed membership is ${expectedText}`,
    );
  }
}

/** R17: compaction discards only entries that a durable snapshot covers. */
export function checkCompactionCovered(
  { id }: WatchedReplica,
  { snapshot, forgotTo }: { snapshot: Snapshot; forgotTo: LogIndex },
): void {
  const upTo = snapshot.lastIncludedIndex;
  if (forgotTo > upTo) {
    violated(
      "R17 compaction follows a snapshot",
      `${id} discarded its log up to ${forgotTo}; its snapshot ends at ${upTo}`,
    );
  }
}
