// Handlers for PreVote, RequestVote, their responses, and TimeoutNow (§5.2, §5.4.1, §6; dissertation §3.10, §9.6).
import { protectsLeader, recordVote, startElection } from "../election.ts";
import { maySupportLog } from "../known-commit.ts";
import type { PreVote, PreVoteResponse, RequestVote, RequestVoteResponse, TimeoutNow } from "../messages.ts";
import { isPromotable, type Raft, resetElectionTimer, sendAfterPersist } from "../raft.ts";

/**
 * Tells the sender whether this node would vote for it, without casting a vote. A node that has recently heard from a
 * leader doesn't respond. It holds the request in case that leader turns out to be dead (leader-death.ts).
 */
export function handlePreVote(raft: Raft, message: PreVote): void {
  const { voting } = raft;
  const isHeld = protectsLeader(raft);
  voting.heldPreVote = isHeld ? { message, at: raft.now } : undefined;
  if (isHeld) return;
  const voteGranted = message.term > voting.currentTerm && isLogUpToDate(raft, message);
  // A grant carries the term of the future election. A rejection carries our term, so that a stale sender catches up.
  const term = voteGranted ? message.term : voting.currentTerm;
  sendAfterPersist(raft, { type: "PreVoteResponse", from: raft.node.id, to: message.from, term, voteGranted });
}

export function handlePreVoteResponse(raft: Raft, message: PreVoteResponse): void {
  const { node, voting } = raft;
  if (node.role !== "pre-candidate") return;
  // A grant counts only for the term that this node is about to start. A rejection doesn't carry that term.
  const answersThisElection = !message.voteGranted || message.term === voting.currentTerm + 1;
  if (answersThisElection) recordVote(raft, { from: message.from, granted: message.voteGranted });
}

/**
 * Grants or denies a vote. A node casts one vote per term, first come first served (§5.2), and only for a log that is
 * at least as up to date as its own (§5.4.1). A repeated request gets the same response.
 */
export function handleRequestVote(raft: Raft, message: RequestVote): void {
  const { node, voting } = raft;
  const canVote = voting.votedFor === undefined || voting.votedFor === message.from;
  // §6: a node that has recently heard from a leader "protects" it by casting no new vote, because that leader's lease
  // relies on this. Repeating an earlier vote is harmless, and so is an election that the leader has asked for.
  // receive.ts drops such requests if their term is newer, but this node may already be in the candidate's term.
  const mustProtectLeader = voting.votedFor !== message.from && !message.leadershipTransfer && protectsLeader(raft);
  const voteGranted = canVote && !mustProtectLeader && voting.leader === undefined && isLogUpToDate(raft, message);
  if (voteGranted) {
    voting.votedFor = message.from;
    // §5.2: granting a vote restarts the timer, refusing one does not.
    resetElectionTimer(raft);
  }
  const { currentTerm: term } = voting;
  sendAfterPersist(raft, { type: "RequestVoteResponse", from: node.id, to: message.from, term, voteGranted });
}

export function handleRequestVoteResponse(raft: Raft, message: RequestVoteResponse): void {
  if (raft.node.role === "candidate") recordVote(raft, { from: message.from, granted: message.voteGranted });
}

/**
 * Starts an election immediately, because the leader is transferring leadership to this node (dissertation §3.10). A
 * node that has been told to avoid leadership (RaftNode.setReluctant) ignores the request.
 */
export function handleTimeoutNow(raft: Raft, message: TimeoutNow): void {
  if (raft.node.isReluctant) return;
  const followsOtherLeader = raft.voting.leader !== undefined && raft.voting.leader !== message.from;
  if (followsOtherLeader) return;
  if (raft.node.role === "follower" && isPromotable(raft)) startElection(raft, "transfer");
}

function isLogUpToDate(raft: Raft, message: PreVote | RequestVote): boolean {
  const last = { index: message.lastLogIndex, term: message.lastLogTerm };
  return raft.stateMachine.log.isUpToDate(last) && maySupportLog(raft, last);
}
