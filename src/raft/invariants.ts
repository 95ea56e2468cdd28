// The invariants that a node checks after every event. A violation stops the node. Invariants of the whole cluster are
// checked by the simulator. "Handed out" means returned to the caller in a Ready.
import { assert } from "../base/index.ts";
import type { LogIndex, NodeId } from "./entry.ts";
import type { RoleState } from "./logger.ts";
import type { Raft } from "./raft.ts";

/** The state before the step, for invariants that compare the two. */
export interface Observed extends RoleState {
  readonly votedFor: NodeId | undefined;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
}

export function observe(raft: Raft): Observed {
  const { voting, stateMachine, node } = raft;
  return {
    term: voting.currentTerm,
    votedFor: voting.votedFor,
    commitIndex: stateMachine.commitIndex,
    lastIndex: stateMachine.log.lastIndex,
    role: node.role,
    leader: voting.leader,
  };
}

/** Throws AssertionError with the broken invariant. */
export function checkInvariants(raft: Raft, before: Observed): void {
  checkIndexes(raft);
  checkRoles(raft);
  checkProgress(raft);
  checkTransition(raft, before);
}

function checkIndexes({ stateMachine, voting }: Raft): void {
  const { log, lastApplied, handedToApply, commitIndex } = stateMachine;
  assert(lastApplied <= handedToApply, "entries are applied only after they were handed out");
  assert(handedToApply <= commitIndex, "only committed entries are handed out for applying");
  assert(commitIndex <= log.lastIndex, "the commit index lies within the log");
  assert(log.firstIndex - 1 <= handedToApply, "compacted entries were applied or covered by a snapshot");
  assert(log.durableIndex <= log.handedIndex, "only entries returned in a Ready can be durable");
  assert(log.handedIndex <= log.lastIndex, "a Ready returns only entries in the log");
  assert(log.lastTerm <= voting.currentTerm, "no entry is newer than the current term");
}

function checkRoles({ node, leader, voting }: Raft): void {
  assert((node.role === "leader") === (leader !== undefined), "leader state exists exactly while leading");
  assert(node.role !== "leader" || voting.leader === node.id, "a leader records itself as the leader");
  assert(node.role === "leader" || voting.leader !== node.id, "only a leader records itself as the leader");
  assert(node.role !== "candidate" || voting.votedFor === node.id, "a candidate has voted for itself");
  const campaigning = node.role === "candidate" || node.role === "pre-candidate";
  assert(campaigning || voting.votesReceived.size === 0, "votes are counted only while campaigning");
}

function checkProgress({ leader, node, stateMachine }: Raft): void {
  if (leader === undefined) return;
  assert(!leader.progress.has(node.id), "the leader has no progress entry for itself");
  for (const progress of leader.progress.values()) {
    assert(progress.matchIndex < progress.nextIndex, "matchIndex < nextIndex");
    assert(progress.matchIndex <= stateMachine.log.lastIndex, "matchIndex lies within the leader's log");
    assert(progress.nextIndex <= stateMachine.log.lastIndex + 1, "nothing beyond the log is sent");
    assert(progress.state === "replicate" || progress.inflights.count === 0, "only the replicate state has inflights");
    assert(
      progress.inflights.count === 0 || progress.awaitingTicks !== undefined,
      "in-flight messages have a response timer",
    );
    assert(
      (progress.state === "snapshot") === (progress.transfer !== undefined),
      "a transfer exists exactly in the snapshot state",
    );
  }
}

function checkTransition({ voting, stateMachine, node }: Raft, before: Observed): void {
  assert(voting.currentTerm >= before.term, "the current term never decreases");
  assert(stateMachine.commitIndex >= before.commitIndex, "the commit index never decreases");
  if (voting.currentTerm > before.term) return;
  assert(before.votedFor === undefined || voting.votedFor === before.votedFor, "one vote a term (§5.2)");
  const led = before.role === "leader" && node.role === "leader";
  assert(!led || stateMachine.log.lastIndex >= before.lastIndex, "a leader never removes entries of its log (§5.3)");
}
