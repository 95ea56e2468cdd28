// Leader election on the candidate's side (§5.2), with PreVote (dissertation §9.6), and the protection of a living
// leader (§6).
import { isVoter, members } from "./membership.ts";
import { countVotes } from "./quorum.ts";
import { type Raft, resetElectionTimer, send, sendAfterPersist } from "./raft.ts";
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from "./roles.ts";
import type { ElectionStart } from "./state/voting-state.ts";
import { missingPreVotes } from "./unanimous-start.ts";

/** Starts a pre-election; after TimeoutNow the election itself. */
export function startElection(raft: Raft, start: ElectionStart): void {
  raft.voting.electionStart = start;
  if (start === "transfer") {
    becomeCandidate(raft);
    askForVotes(raft);
    return;
  }
  becomePreCandidate(raft);
  askForVotes(raft);
  recordVote(raft, { from: raft.node.id, granted: true });
}

/** Asks every voter that hasn't answered yet. Repeated while answers are missing (§5.1). */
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

/** Counts an answer to this node's own (pre-)election, and acts on the result. */
export function recordVote(raft: Raft, { from, granted }: { from: string; granted: boolean }): void {
  const { voting, node, stateMachine } = raft;
  // A refusal may answer an older request and arrive after the vote. A vote is never withdrawn.
  if (granted || !voting.votesReceived.has(from)) voting.votesReceived.set(from, granted);
  const result = countVotes(stateMachine.memberships.current, voting.votesReceived);
  if (result === "pending") return;
  if (result === "lost") becomeFollower(raft, { term: voting.currentTerm, leader: undefined });
  else if (node.role === "candidate") becomeLeader(raft);
  else if (missingPreVotes(raft).length === 0) {
    becomeCandidate(raft);
    askForVotes(raft);
  }
}

/**
 * Counts the candidate's own vote once it is durable. Called when the shell reports that the hard state was written.
 */
export function countOwnVoteIfDurable(raft: Raft): void {
  const { voting, node } = raft;
  const durable = voting.durableTerm === voting.currentTerm;
  if (node.role === "candidate" && durable && !voting.votesReceived.has(node.id)) {
    recordVote(raft, { from: node.id, granted: true });
  }
}

/**
 * How long after hearing from a leader a node refuses votes, ms (§6, last paragraph). By default one heartbeat interval
 * less than the election timeout, so that when the first follower gives up on a dead leader, those that heard its last
 * heartbeat later already agree.
 */
export function voteProtectionMs(raft: Raft): number {
  const { electionTimeoutTicks, heartbeatTicks, leaseTicks, tickMs } = raft.config;
  return (leaseTicks ?? electionTimeoutTicks - heartbeatTicks) * tickMs;
}

/** Whether this node still protects a leader, so that only a candidate sent by that leader may disturb it. */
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

/** Follows a leader that has just proved itself, and restarts the election timeout. */
export function followLeader(raft: Raft, leader: string): void {
  const { node, voting } = raft;
  if (node.role !== "follower") becomeFollower(raft, { term: voting.currentTerm, leader });
  voting.leader = leader;
  node.lastLeaderContactAt = raft.now;
  node.leaderlessStartAt = Number.NEGATIVE_INFINITY;
  resetElectionTimer(raft);
}
