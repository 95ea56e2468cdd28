// Replication over a stream such as TCP (`transport: "stream"`).
//
// Problem: a large entry may need longer than an election timeout on a slow link. Heartbeats behind it arrive too late,
// and the follower starts an election. A leader that takes the silence for a loss sends the entry again, and the queue
// grows.
//
// Idea: the transport keeps two streams to each follower, one for entries and one for messages that may overtake them.
// While entries are in flight, the leader sends two empty appends per heartbeat interval:
//
//   after matchIndex       overtakes. The follower already has that entry, so it accepts, and both know that the other
//                          is alive
//   after nextIndex - 1    queues behind the entries. The follower refuses it if any of them was lost; only then are
//                          they sent again
//
// Member 1 leads. Member 2 has entry 7, and entry 8 needs three ticks:
//
//   tick 0   1 -> 2   entry 8
//   tick 1   1 -> 2   after 7: arrives and is accepted.   After 8: queues
//   tick 2   1 -> 2   after 7: arrives and is accepted.   After 8: queues
//   tick 3   2 -> 1   accepts entry 8, and both appends behind it
//
// Both are ordinary AppendEntries, so the follower needs no setting, and the order of arrival matters for efficiency
// only.
import { assert } from "../base/index.ts";
import type { RaftConfig } from "./config.ts";
import type { NodeId } from "./entry.ts";
import type { Progress } from "./progress.ts";
import { type Raft, send } from "./raft.ts";

/** Whether the messages travel on streams. */
export function usesStreamTransport({ transport }: RaftConfig): boolean {
  return transport === "stream";
}

/** Whether an ordinary append to this follower would queue behind entries. */
export function hasEntriesQueuedOnStream({ config }: Raft, progress: Progress): boolean {
  return usesStreamTransport(config) && progress.inflights.count > 0;
}

/**
 * Sends a heartbeat that the follower accepts without the entries in flight. It carries the read round and the commit
 * index.
 */
export function sendOvertakingHeartbeat(raft: Raft, id: NodeId): void {
  const { leader, stateMachine, node, voting } = raft;
  const progress = leader?.progress.get(id);
  assert(leader !== undefined && progress !== undefined, "the leader tracks the recipient's progress");
  const matchTerm = stateMachine.log.termAt(progress.matchIndex);
  send(raft, {
    type: "AppendEntries",
    from: node.id,
    to: id,
    term: voting.currentTerm,
    // If the entry at matchIndex has been compacted, use index 0, where all logs match.
    prevLogIndex: matchTerm === undefined ? 0 : progress.matchIndex,
    prevLogTerm: matchTerm ?? 0,
    entries: [],
    leaderCommit: stateMachine.commitIndex,
    replyWanted: true,
    sentAt: raft.now,
    round: leader.round,
    mayOvertake: true,
  });
  progress.ticksSinceOvertaking = 0;
  // Start the response timer, unless it is already running for an earlier message.
  progress.awaitingTicks ??= 0;
  progress.sentRound = leader.round;
}
