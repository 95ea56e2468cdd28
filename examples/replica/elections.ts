// Elections (§5.1, §5.2, §5.4.1): a term has at most one leader, and that leader has every committed entry.
import { appendEntry } from "./appends.ts";
import type { Received, RequestVote, RequestVoteReply } from "./messages.ts";
import { broadcast, send } from "./network.ts";
import { isMajority, lastIndex, leaderView, node, termAt, voting } from "./state.ts";
import { resetElectionTimer } from "./timers.ts";

/** §5.1, step `step-down`: a replica that sees a higher term adopts it and becomes a follower, whatever its role. */
export function adoptHigherTerm(term: number): void {
  if (term <= voting.currentTerm) return;
  // A leader needs an election timer again. The others keep theirs, so a candidate that can't win doesn't delay them.
  if (node.role === "leader") resetElectionTimer();
  node.role = "follower";
  voting.currentTerm = term;
  voting.votedFor = undefined;
  voting.leader = undefined;
  leaderView.clear();
}

/** §5.2, steps `elect` and `re-elect`: a candidate begins a new term, votes for itself, and asks all others. */
export function startElection(): void {
  node.role = "candidate";
  voting.currentTerm += 1;
  voting.votedFor = node.id;
  voting.leader = undefined;
  voting.votes = new Set([node.id]);
  resetElectionTimer();
  broadcast({
    type: "RequestVote",
    term: voting.currentTerm,
    lastLogIndex: lastIndex(),
    lastLogTerm: termAt(lastIndex()),
  });
}

export function handleRequestVote(request: Received<RequestVote>): void {
  const isCurrentTerm = request.term === voting.currentTerm;
  // §5.2, step `one-vote`: a replica has one vote per term. Only the candidate that got it may get it again.
  const isVoteFree = voting.votedFor === undefined || voting.votedFor === request.src;
  const granted = isCurrentTerm && isVoteFree && isUpToDate(request);
  if (granted) {
    voting.votedFor = request.src;
    resetElectionTimer();
  }
  console.log(`${granted ? "votes for" : "refuses to vote for"} ${request.src} in term ${request.term}`);
  send(request.src, { type: "RequestVoteReply", term: voting.currentTerm, granted });
}

/**
 * Whether the candidate's log is at least as up-to-date as this replica's. A committed entry is on a majority, and the
 * winner needs a majority. So at least one of its voters has that entry, and would refuse a candidate without it.
 */
function isUpToDate({ lastLogIndex, lastLogTerm }: RequestVote): boolean {
  const ownLastTerm = termAt(lastIndex());
  // §5.4.1, step `older-log`: the log whose last entry has the higher term wins, however short it is.
  if (lastLogTerm !== ownLastTerm) return lastLogTerm > ownLastTerm;
  // §5.4.1, step `shorter-log`: if those terms are equal, the candidate's log must be at least as long.
  return lastLogIndex >= lastIndex();
}

export function handleRequestVoteReply(reply: Received<RequestVoteReply>): void {
  // §5.2, step `late-vote`: a vote counts only in its own term. `votes` is a set, so no voter counts twice.
  if (node.role !== "candidate" || reply.term !== voting.currentTerm) return;
  if (reply.granted) voting.votes.add(reply.src);
  // §5.2, step `minority-loses`: the winner needs a majority of the whole cluster, not of the replicas that answer.
  if (isMajority(voting.votes.size)) becomeLeader();
}

function becomeLeader(): void {
  node.role = "leader";
  voting.leader = node.id;
  // §5.3: the leader guesses that every follower has its whole log, but knows nothing yet.
  for (const id of node.peers) leaderView.set(id, { id, nextIndex: lastIndex() + 1, matchIndex: 0 });
  // §8: an empty entry announces the leader. Committing it also commits the entries that earlier leaders left behind.
  appendEntry({ term: voting.currentTerm });
}
