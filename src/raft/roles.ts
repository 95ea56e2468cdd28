// Changes of role (Figure 4). The state of a role exists only while the node has that role.
import { assert } from "../base/index.ts";
import type { EntryPayload, LogIndex, NodeId, Term } from "./entry.ts";
import { members } from "./membership.ts";
import { newProgress, type Progress } from "./progress.ts";
import { appendToLog, type Raft, resetElectionTimer } from "./raft.ts";

/** Becomes a follower of `leader` (if known) in `term`. If the term is unchanged, the vote is kept (§5.2). */
export function becomeFollower(raft: Raft, { term, leader }: { term: Term; leader: NodeId | undefined }): void {
  enterTerm(raft, term);
  leaveRole(raft);
  raft.node.role = "follower";
  raft.voting.leader = leader;
}

/** Enters the PreVote phase. The term doesn't change yet, so the cluster isn't disturbed (dissertation §9.6). */
export function becomePreCandidate(raft: Raft): void {
  leaveRole(raft);
  raft.node.role = "pre-candidate";
  raft.voting.leader = undefined;
  resetElectionTimer(raft);
}

/** §5.2: increments the term, and votes for itself. */
export function becomeCandidate(raft: Raft): void {
  enterTerm(raft, raft.voting.currentTerm + 1);
  leaveRole(raft);
  raft.node.role = "candidate";
  raft.voting.votedFor = raft.node.id;
  raft.voting.leader = undefined;
  resetElectionTimer(raft);
}

/** Leads the current term, and opens it with a no-op entry (§8). */
export function becomeLeader(raft: Raft): void {
  const { node, voting, stateMachine } = raft;
  assert(node.role === "candidate", "only a candidate becomes leader");
  leaveRole(raft);
  node.role = "leader";
  // This ends the period after startup in which an election needs the pre-vote of every voter.
  node.leaderlessStartAt = Number.NEGATIVE_INFINITY;
  voting.leader = node.id;
  const nextIndex = stateMachine.log.lastIndex + 1;
  const peers = members(stateMachine.memberships.current).filter((id) => id !== node.id);
  raft.leader = {
    progress: new Map<NodeId, Progress>(peers.map((id) => [id, newProgress(nextIndex)])),
    termStartIndex: nextIndex,
    pendingReads: [],
    round: 0,
    answeredShare: 1,
    transfer: undefined,
    leaseForfeited: false,
  };
  appendAsLeader(raft, { type: "no-op" });
}

/** Appends one entry of the current term to the leader's log; it is sent with the next Ready. */
export function appendAsLeader(raft: Raft, payload: EntryPayload): LogIndex {
  assert(raft.node.role === "leader", "only the leader creates entries");
  const index = raft.stateMachine.log.lastIndex + 1;
  const term = raft.voting.currentTerm;
  // Commands are on the hot path, and listing their fields is ten times as fast as a spread.
  const entry =
    payload.type === "command"
      ? { type: payload.type, command: payload.command, index, term }
      : { ...payload, index, term };
  appendToLog(raft, [entry]);
  if (payload.type === "membership") followMembership(raft);
  return index;
}

/** Starts to replicate to members that have just been added. Removed members stay until the change is committed. */
function followMembership(raft: Raft): void {
  const { leader, node, stateMachine } = raft;
  assert(leader !== undefined, "only a leader tracks the progress of new members");
  const entering = members(stateMachine.memberships.current).filter((id) => id !== node.id && !leader.progress.has(id));
  // The first probe starts at the last entry, which is the membership change that has just been appended.
  for (const id of entering) leader.progress.set(id, newProgress(stateMachine.log.lastIndex));
}

function enterTerm(raft: Raft, term: Term): void {
  const { voting } = raft;
  assert(term >= voting.currentTerm, "the current term never decreases");
  if (term === voting.currentTerm) return;
  voting.currentTerm = term;
  voting.votedFor = undefined;
}

function leaveRole(raft: Raft): void {
  raft.voting.votesReceived.clear();
  raft.leader = undefined;
}
