// Leader election on the candidate's side (§5.2), with PreVote (dissertation §9.6). This file also implements leader
// stickiness (§6): a node that has recently heard from a leader "protects" that leader by not voting for other nodes.
import { maySupportLog } from "./known-commit.ts";
import { isVoter, members } from "./membership.ts";
import { countVotes } from "./quorum.ts";
import { type Raft, resetElectionTimer, send, sendAfterPersist } from "./raft.ts";
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from "./roles.ts";
import type { ElectionStart } from "./state/voting-state.ts";
import { missingPreVotes } from "./unanimous-start.ts";

/** Starts an election with its PreVote phase. A leadership transfer skips that phase. */
export function startElection(raft: Raft, start: ElectionStart): void {
  raft.voting.electionStart = start;
  if (start === "transfer") {
    standAsCandidate(raft);
    return;
  }
  becomePreCandidate(raft);
  askForVotes(raft);
  recordVote(raft, { from: raft.node.id, granted: true });
}

/** Requests a vote or pre-vote from every voter that hasn't responded yet. The timer calls it again to retry (§5.1). */
export function askForVotes(raft: Raft): void {
  const { node, voting } = raft;
  for (const to of otherVoters(raft).filter((id) => !voting.votesReceived.has(id))) {
    if (node.role === "pre-candidate") {
      send(raft, { type: "PreVote", from: node.id, to, term: voting.currentTerm + 1, ...lastLog(raft) });
    } else {
      const leadershipTransfer = voting.electionStart === "transfer";
      const { currentTerm: term } = voting;
      sendAfterPersist(raft, { type: "RequestVote", from: node.id, to, term, ...lastLog(raft), leadershipTransfer });
    }
  }
}

/** Counts a response in this node's election or pre-election, and changes role once the outcome is decided. */
export function recordVote(raft: Raft, { from, granted }: { from: string; granted: boolean }): void {
  const { voting, node, stateMachine } = raft;
  // A late rejection of an older request must not overwrite a granted vote, because votes are never withdrawn.
  if (granted || !voting.votesReceived.has(from)) voting.votesReceived.set(from, granted);
  const result = countVotes(stateMachine.memberships.current, voting.votesReceived);
  if (result === "pending") return;
  if (result === "lost") becomeFollower(raft, { term: voting.currentTerm, leader: undefined });
  else if (node.role === "candidate") becomeLeader(raft);
  else if (missingPreVotes(raft).length === 0) {
    // The pre-election is won. Shortly after startup, that may take the pre-vote of every voter (unanimous-start.ts).
    standAsCandidate(raft);
  }
}

/** Starts a new term, and requests votes, unless this node knows that its log lacks a committed entry. */
function standAsCandidate(raft: Raft): void {
  const { log } = raft.stateMachine;
  if (!maySupportLog(raft, { index: log.lastIndex, term: log.lastTerm })) return;
  becomeCandidate(raft);
  askForVotes(raft);
}

/**
 * Counts the candidate's own vote once it is durable. Called after a Ready has been persisted.
 */
export function countOwnVoteIfDurable(raft: Raft): void {
  const { voting, node } = raft;
  // A candidate persists its new term and its own vote together, so a durable term implies a durable vote.
  const durable = voting.durableTerm === voting.currentTerm;
  if (node.role === "candidate" && durable && !voting.votesReceived.has(node.id)) {
    recordVote(raft, { from: node.id, granted: true });
  }
}

/**
 * Returns how long (ms) a node rejects vote requests after hearing from a leader (§6, last paragraph). The default is
 * the election timeout minus one heartbeat interval. When the first follower times out on a dead leader, followers that
 * received the last heartbeat slightly later are then already free to vote.
 */
export function voteProtectionMs(raft: Raft): number {
  const { electionTimeoutTicks, heartbeatTicks, leaseTicks, tickMs } = raft.config;
  const defaultTicks = electionTimeoutTicks - heartbeatTicks;
  return (leaseTicks ?? defaultTicks) * tickMs;
}

/** Whether this node leads, or has recently heard from a leader. If so, it votes only in a leadership transfer. */
export function protectsLeader(raft: Raft): boolean {
  return raft.leader !== undefined || raft.now - raft.node.lastLeaderContactAt < voteProtectionMs(raft);
}

function otherVoters(raft: Raft): string[] {
  const membership = raft.stateMachine.memberships.current;
  return members(membership).filter((id) => id !== raft.node.id && isVoter(membership, id));
}

function lastLog(raft: Raft): { lastLogIndex: number; lastLogTerm: number } {
  const { log } = raft.stateMachine;
  return { lastLogIndex: log.lastIndex, lastLogTerm: log.lastTerm };
}

/** Records a message from the leader of the current term: becomes its follower, and resets the election timer. */
export function followLeader(raft: Raft, leader: string): void {
  const { node, voting } = raft;
  if (node.role !== "follower") becomeFollower(raft, { term: voting.currentTerm, leader });
  voting.leader = leader;
  node.lastLeaderContactAt = raft.now;
  // This ends the period after startup in which an election needs the pre-vote of every voter.
  node.leaderlessStartAt = Number.NEGATIVE_INFINITY;
  resetElectionTimer(raft);
}
