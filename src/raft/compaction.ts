// The snapshots that this replica takes itself, and how much of the log they replace (§7).
import { assert } from "../base/index.ts";
import type { LogIndex, Snapshot } from "./entry.ts";
import type { Raft } from "./raft.ts";

/**
 * Builds the snapshot of `state` at `index`. Returns the leader's snapshot instead if a Ready has delivered a newer
 * one.
 */
export function snapshotAt({ stateMachine }: Raft, { index, state }: { index: LogIndex; state: Uint8Array }): Snapshot {
  // If a snapshot from the leader is still waiting for its Ready, `index` refers to the log that it replaced.
  const { log, memberships, snapshot } = stateMachine.replaced ?? stateMachine;
  const lastIncludedTerm = log.termAt(index);
  const hasNewerSnapshot = snapshot !== undefined && index < snapshot.lastIncludedIndex;
  if (lastIncludedTerm === undefined && hasNewerSnapshot) return snapshot;
  assert(
    index <= stateMachine.lastApplied && lastIncludedTerm !== undefined,
    "the snapshot's last entry is applied and in the log",
  );
  return { lastIncludedIndex: index, lastIncludedTerm, membership: memberships.at(index), state };
}

/**
 * Records a durable snapshot at `index`, and discards the log entries that it covers. Keeps the last `keepEntries` of
 * those entries or, by default, the ones that followers still need.
 */
export function compact(
  raft: Raft,
  { index, state, keepEntries }: { index: LogIndex; state: Uint8Array; keepEntries: number | undefined },
): void {
  const { stateMachine } = raft;
  const { log, memberships, snapshot } = stateMachine;
  if (index <= (snapshot?.lastIncludedIndex ?? 0)) return;
  assert(index <= stateMachine.lastApplied, "only applied entries are compacted");
  const lastIncludedTerm = log.termAt(index);
  assert(lastIncludedTerm !== undefined, "the snapshot's last entry is in the log");
  stateMachine.snapshot = { lastIncludedIndex: index, lastIncludedTerm, membership: memberships.at(index), state };
  const forgettable = keepEntries === undefined ? lastUnneeded(raft, index) : index - keepEntries;
  const upTo = Math.min(forgettable, log.durableIndex);
  if (upTo < log.firstIndex) return;
  log.compactTo(upTo);
  memberships.compactTo(upTo);
}

/**
 * Returns the last index up to `index` that no follower needs. Compacting further could make a follower need one
 * snapshot after another, for example with a round trip of 200 ms and a compaction every 150 ms. Followers that are
 * unresponsive, or more than `catchUpBytesMax` behind, are ignored.
 */
function lastUnneeded({ leader, config, stateMachine }: Raft, index: LogIndex): LogIndex {
  if (leader === undefined) return index;
  const { log } = stateMachine;
  let last = index;
  for (const { state, matchIndex, transfer, responsive } of leader.progress.values()) {
    if (!responsive) continue;
    let followerIndex = matchIndex;
    // A follower that is receiving a snapshot will need the entries after that snapshot.
    if (transfer !== undefined) followerIndex = transfer.snapshot.lastIncludedIndex;
    // The position of a probed follower is unknown until it responds, so assume that it needs the whole log.
    if (state === "probe") followerIndex = log.firstIndex - 1;
    const needsSnapshot = followerIndex < log.firstIndex - 1;
    if (needsSnapshot) continue;
    const lagBytes = log.bytesAfter(followerIndex) - log.bytesAfter(index);
    if (lagBytes <= config.catchUpBytesMax) last = Math.min(last, followerIndex);
  }
  return last;
}
