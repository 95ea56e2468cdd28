// Checks the invariants of terms, votes and leaders (§5.2, §5.4.1), and that state is durable before a message confirms
// it.
import { durabilityPromisedBy, type HardState, type Message } from "../../../raft/index.ts";
import { isQuorumOf } from "../quorums.ts";
import { type GroundTruth, packKey, violated, votersText } from "./ground-truth.ts";
import type { ObservedNode, WatchedReplica } from "./watched-replica.ts";

/** R1, §5.2: at most one leader can be elected in a term, ever. */
export function checkElectionSafety(truth: GroundTruth, { id }: WatchedReplica, { node }: ObservedNode): void {
  const first = truth.leaderOf.get(node.term);
  if (first === undefined) truth.leaderOf.set(node.term, id);
  else if (first !== id) violated("R1 election safety", `${first} and ${id} both led term ${node.term}`);
}

/** R1, M4, §5.2, §6: a leader has the votes of a quorum of its configuration; votes of other nodes don't count. */
export function checkElectedByQuorum(
  { votes, replicaNumbers }: GroundTruth,
  { id }: WatchedReplica,
  { node: { term, membership } }: ObservedNode,
): void {
  const voters = new Set([id]);
  for (const [voter, number] of replicaNumbers) if (votes.get(packKey(term, number)) === id) voters.add(voter);
  if (!isQuorumOf(membership, voters)) {
    violated(
      "R1 elected by a quorum",
      `${id} leads term ${term} with the votes of ${[...voters].join(" ")}; voters are ${votersText(membership)}`,
    );
  }
}

/** R2, §5.2: each server votes for at most one candidate in a term, also across restarts. */
export function checkOneVotePerTerm(truth: GroundTruth, { number, id }: WatchedReplica, message: Message): void {
  const candidate = candidateVotedFor(message);
  if (candidate === undefined) return;
  const key = packKey(message.term, number);
  const first = truth.votes.get(key);
  if (first === undefined) truth.votes.set(key, candidate);
  else if (first !== candidate) {
    violated("R2 one vote a term", `${id} voted for ${first} and for ${candidate} in term ${message.term}`);
  }
}

function candidateVotedFor(message: Message): string | undefined {
  if (message.type === "RequestVote") return message.from;
  return message.type === "RequestVoteResponse" && message.voteGranted ? message.to : undefined;
}

/** R3, Figure 2: currentTerm never decreases. */
export function checkTermMonotonic({ id }: WatchedReplica, { node, lastState }: ObservedNode): void {
  if (node.term < lastState.term)
    violated("R3 terms grow", `${id} went from term ${lastState.term} back to ${node.term}`);
  if (node.term === lastState.term && lastState.votedFor !== undefined && node.votedFor !== lastState.votedFor) {
    const now = node.votedFor ?? "nobody";
    violated("R2 one vote a term", `${id} changed its vote in term ${node.term} from ${lastState.votedFor} to ${now}`);
  }
}

/** R3, R2, R8: a restarted replica has its term and its vote, and its commit index covers only committed entries. */
export function checkStateAfterRestart(
  truth: GroundTruth,
  { id, durable }: WatchedReplica,
  { node }: ObservedNode,
): void {
  const { currentTerm = 0, votedFor } = durable.hardState ?? {};
  if (node.term !== currentTerm) {
    violated("R3 the term survives a restart", `${id} restarted in term ${node.term}; its disk says ${currentTerm}`);
  }
  if (node.votedFor !== votedFor) {
    const [now, before] = [node.votedFor ?? "nobody", votedFor ?? "nobody"];
    violated("R2 the vote survives a restart", `${id} restarted with a vote for ${now}; its disk says ${before}`);
  }
  if (node.commitIndex > truth.committed.length) {
    violated(
      "R8 commit after a restart",
      `${id} restarted with commit index ${node.commitIndex}, which was never committed`,
    );
  }
}

/** R2, R3, D1: recovery finds the last synced term and vote. */
export function checkRecoveredHardState(
  { hardStates }: GroundTruth,
  { id, number }: WatchedReplica,
  found: HardState | undefined,
): void {
  const synced = hardStates.get(number);
  if (synced === undefined) return;
  const [term, vote] = [found?.currentTerm ?? 0, found?.votedFor ?? "nobody"];
  if (term < synced.currentTerm) {
    violated(
      "R3 the term survives a restart",
      `${id} found term ${term} on its disk; ${synced.currentTerm} was synced`,
    );
  }
  if (term === synced.currentTerm && synced.votedFor !== undefined && vote !== synced.votedFor) {
    violated("R2 the vote survives a restart", `${id} recovered votedFor=${vote}, but had synced ${synced.votedFor}`);
  }
}

/** R12, §5.4.1: a vote goes only to a candidate whose log is at least as up to date as the voter's. */
export function checkCandidateUpToDate(
  truth: GroundTruth,
  { id }: WatchedReplica,
  { message, handed, inputs }: { message: Message; handed: ObservedNode["readyLog"]; inputs: number },
): void {
  if (message.type !== "RequestVoteResponse" || !message.voteGranted) return;
  const candidate = truth.candidateLogs.get(packKey(message.term, truth.replicaNumbers.get(message.to) ?? -1));
  // With several inputs in one Ready the log may have grown since the vote.
  if (candidate === undefined || inputs > 1) return;
  const { lastIndex, lastTerm } = candidate;
  const upToDate = lastTerm > handed.lastTerm || (lastTerm === handed.lastTerm && lastIndex >= handed.lastIndex);
  if (!upToDate) {
    const own = `${handed.lastIndex}@${handed.lastTerm}`;
    violated(
      "R12 votes for up-to-date logs",
      `${id}, whose log ends with ${own}, voted for ${message.to}, whose log ends with ${lastIndex}@${lastTerm}`,
    );
  }
}

/** R2, §5.1: a candidate that retries gets the same vote again, because the response may have been lost. */
export function checkVoteIdempotent(
  { id }: WatchedReplica,
  { running, message, request }: { running: ObservedNode; message: Message; request: Message | undefined },
): void {
  if (message.type !== "RequestVoteResponse" || message.voteGranted || request?.type !== "RequestVote") return;
  const { node, readyLog } = running;
  const { term, from, lastLogIndex: index, lastLogTerm } = request;
  const isRepeatedRequest = request.to === id && term === node.term && message.to === from && node.votedFor === from;
  // The vote no longer matters if a leader has been elected, or has extended the log, in the meantime.
  if (!isRepeatedRequest || node.leader !== undefined || readyLog.lastTerm > lastLogTerm) return;
  if (readyLog.lastTerm === lastLogTerm && readyLog.lastIndex > index) return;
  violated("R2 a vote is repeated", `${id} rejected ${from}'s repeated request after voting for it in term ${term}`);
}

/** R22, §8: without a lease, a leader may confirm a read immediately only if it forms a quorum with the requester. */
export function checkReadConfirmation(
  { id }: WatchedReplica,
  { node }: ObservedNode,
  { request, messages }: { request: Message | undefined; messages: readonly Message[] },
): void {
  if (request?.type !== "ReadIndexRequest" || request.to !== id || node.lease) return;
  const { from, context } = request;
  if (!messages.some((one) => one.type === "ReadIndexResponse" && one.to === from && one.context === context)) return;
  if (!isQuorumOf(node.membership, new Set([id, from])))
    violated("R22 a quorum confirms a read", `${id} confirmed a read for ${from} without contacting a quorum`);
}

/** Records the end of a candidate's log, which cannot change during the candidacy. */
export function recordCandidateLog(truth: GroundTruth, { number }: WatchedReplica, message: Message): void {
  if (message.type !== "RequestVote") return;
  const { lastLogIndex: lastIndex, lastLogTerm: lastTerm, term } = message;
  truth.candidateLogs.set(packKey(term, number), { lastIndex, lastTerm });
}

/** R18: a message from an older term may cause a response, but no state change. */
export function checkStaleMessageIgnored(
  { matchIndexes, replicaNumbers }: GroundTruth,
  { id }: WatchedReplica,
  { running: { node, lastState }, message }: { running: ObservedNode; message: Message },
): void {
  if (message.term >= lastState.term) return;
  const match = node.matchIndexOf(message.from) ?? 0;
  const same =
    node.term === lastState.term &&
    node.role === lastState.role &&
    node.votedFor === lastState.votedFor &&
    node.lastIndex === lastState.lastIndex &&
    node.commitIndex === lastState.commitIndex &&
    node.electionElapsedTicks === lastState.electionElapsedTicks &&
    (match === 0 || match === matchIndexes.get(packKey(node.term, replicaNumbers.get(message.from) ?? -1)));
  if (!same) {
    const what = `${message.type} of term ${message.term} from ${message.from}`;
    violated("R18 stale messages change nothing", `${what} changed ${id}, which is in term ${lastState.term}`);
  }
}

/**
 * R18, R11, Figure 2: the sender has reached the message's term, and has persisted the state that the message confirms.
 */
export function checkPersistedBeforeSend({ id, durable, running }: WatchedReplica, message: Message): void {
  const term = running?.node.term ?? 0;
  if (!mayCarryTerm(message, term)) {
    violated(
      "R18 nobody speaks for a later term",
      `${id}, in term ${term}, sent ${message.type} of term ${message.term}`,
    );
  }
  const promise = durabilityPromisedBy(message);
  if (promise === undefined) return;
  const { currentTerm = 0, votedFor } = durable.hardState ?? {};
  if (currentTerm < promise.term) throwNotDurable(message, `its durable term is ${currentTerm}`);
  // Skip messages from an earlier term: a later leader may have replaced their entries before they were written.
  if (currentTerm > promise.term) return;
  if (promise.votedFor !== undefined && promise.votedFor !== votedFor) {
    throwNotDurable(message, `its durable vote is for ${votedFor ?? "nobody"}`);
  }
  // Also skip a former candidate's request: it can no longer win, and the term's leader may have truncated its log.
  const campaigns = running?.node.role === "candidate" && term === message.term;
  if (message.type === "RequestVote" && !campaigns) return;
  if ((promise.lastIndex ?? 0) > durable.log.lastIndex) {
    throwNotDurable(
      message,
      `that refers to entry ${promise.lastIndex}, and its durable log ends at ${durable.log.lastIndex}`,
    );
  }
}

/** A PreVote and its grant carry the term of an election that may never take place. */
function mayCarryTerm(message: Message, senderTerm: number): boolean {
  if (message.term <= senderTerm) return true;
  if (message.type === "PreVote") return message.term === senderTerm + 1;
  return message.type === "PreVoteResponse" && message.voteGranted;
}

function throwNotDurable(message: Message, detail: string): never {
  const what = `${message.from} sent ${message.type} of term ${message.term} to ${message.to}`;
  violated("R11 promises are durable", `${what}, but ${detail}`);
}
