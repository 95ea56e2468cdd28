// The invariants of snapshots (§7).
import { type LogIndex, type Snapshot, sameMembership } from "../../../raft/index.ts";
import { committedMembership, type GroundTruth, violated } from "./ground-truth.ts";
import type { WatchedReplica } from "./watched-replica.ts";

/** R16, §7: a snapshot covers a committed prefix of the log, with its last term and its membership. */
export function isCommittedPrefix(truth: GroundTruth, { id }: WatchedReplica, snapshot: Snapshot): void {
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
    const [has, is] = [JSON.stringify(membership), JSON.stringify(expected)];
    violated(
      "R16 snapshot's membership",
      `${id} has a snapshot at ${index} with ${has}; the committed membership is ${is}`,
    );
  }
}

/** R17: compaction discards only entries that a durable snapshot covers. */
export function coversDiscardedEntries(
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
