// The invariants of the log and of commitment (§5.3, §5.4).
import {
  isVoter,
  type LogIndex,
  type Membership,
  type Message,
  members,
  type Ready,
  type Term,
} from "../../../raft/index.ts";
import { isQuorumOf } from "../quorums.ts";
import { committedHash, type GroundTruth, packKey, violated, votersText } from "./ground-truth.ts";
import type { LogImage } from "./log-image.ts";
import type { ObservedNode, WatchedReplica } from "./watched-replica.ts";

/** R8: the commit index only grows, within the log. */
export function checkCommitIndex({ id }: WatchedReplica, { node, lastState }: ObservedNode): void {
  const { commitIndex, lastIndex } = node;
  if (commitIndex < lastState.commitIndex) {
    violated("R8 commit index grows", `${id} went from commit index ${lastState.commitIndex} back to ${commitIndex}`);
  }
  if (commitIndex > lastIndex) {
    violated("R8 commit within the log", `${id} has commit index ${commitIndex} and a log that ends at ${lastIndex}`);
  }
}

/** R4, §5.3: a leader never overwrites or deletes entries of its log. */
export function checkLeaderAppendOnly(
  { id }: WatchedReplica,
  { node, readyLog, leaderTerm }: ObservedNode,
  { entries }: Ready,
): void {
  const first = entries[0];
  if (first === undefined || leaderTerm !== node.term || node.role !== "leader") return;
  if (first.index <= readyLog.lastIndex) {
    violated("R4 leader append-only", `${id}, leader of term ${node.term}, replaced its entry ${first.index}`);
  }
}

/**
 * R14, §5.3: a follower removes entries only when the first of them conflicts, and never one that it knows to be
 * committed.
 */
export function checkTruncation(
  { id, durable }: WatchedReplica,
  { readyLog }: ObservedNode,
  { ready, inputs }: { ready: Ready; inputs: number },
): void {
  const first = ready.entries[0];
  if (first === undefined || ready.snapshot !== undefined || first.index > readyLog.lastIndex) return;
  if (first.index <= (durable.hardState?.commitIndex ?? 0)) {
    violated("R14 committed entries stay", `${id} replaced its entry ${first.index}, which it knew to be committed`);
  }
  // If a Ready covers several inputs, the entry may have been truncated and then appended again.
  if (readyLog.termAt(first.index) === first.term && inputs === 1) {
    violated(
      "R14 only conflicts are removed",
      `${id} replaced its entry ${first.index}@${first.term} without a conflict`,
    );
  }
}

/** R5, §5.3: entries with the same index and term are equal, and so is everything before them. */
export function checkLogMatching(
  truth: GroundTruth,
  { id }: WatchedReplica,
  { readyLog }: ObservedNode,
  { entries }: Ready,
): void {
  for (const { index, term } of entries) {
    const hash = readyLog.hashAt(index) ?? Number.NaN;
    const key = packKey(term, index);
    const known = truth.prefixHashes.get(key);
    if (known === undefined) truth.prefixHashes.set(key, hash);
    else if (known !== hash) {
      violated(
        "R5 log matching",
        `${id} has entry ${index}@${term} with a log prefix that differs from another replica's`,
      );
    }
  }
}

/** R6, §5.4: a new leader has all entries committed in earlier terms. One prefix hash covers all of them. */
export function checkLeaderCompleteness(
  { committed }: GroundTruth,
  { id }: WatchedReplica,
  { node, readyLog }: ObservedNode,
): void {
  let index = committed.length;
  while (index > 0 && (committed[index - 1]?.committedIn ?? 0) >= node.term) index--;
  const newest = committed[index - 1];
  if (newest === undefined || index <= readyLog.baseIndex) return;
  if (readyLog.hashAt(index) !== newest.hash) {
    violated(
      "R6 leader completeness",
      `${id} leads term ${node.term} without the committed entry ${index}@${newest.term}`,
    );
  }
}

/** R6 at commit time: a node that already leads a later term must have the entry. */
export function checkLaterLeadersHaveEntry(
  { committed }: GroundTruth,
  index: LogIndex,
  replicas: readonly WatchedReplica[],
): void {
  const entry = committed[index - 1];
  if (entry === undefined) return;
  for (const { id, running } of replicas) {
    if (running === undefined || running.node.role !== "leader" || running.node.term <= entry.committedIn) continue;
    if (running.readyLog.baseIndex < index && running.readyLog.hashAt(index) !== entry.hash) {
      violated(
        "R6 leader completeness",
        `entry ${index} was committed while ${id}, leader of the later term ${running.node.term}, did not have it`,
      );
    }
  }
}

/** R9, §5.4.2: a leader commits by counting replicas only if the entry is from its own term. */
export function checkOwnTermCommit({ id }: WatchedReplica, { node, readyLog }: ObservedNode): void {
  const term = readyLog.termAt(node.commitIndex);
  // An entry without a known term was appended since the last Ready, and so is from the current term.
  if (term !== undefined && term !== node.term) {
    violated(
      "R9 own-term commit",
      `${id}, leader of term ${node.term}, committed entry ${node.commitIndex}@${term} by counting replicas`,
    );
  }
}

/**
 * R10, §5.3: a committed entry is durable on a majority (both, in a joint configuration) of the committing leader's
 * configuration.
 */
export function checkCommitDurable(
  membership: Membership,
  { index, hash, by }: { index: LogIndex; hash: number; by: string },
  replicas: readonly WatchedReplica[],
): void {
  const holders = new Set<string>();
  for (const { id, durable } of replicas) {
    if (durable.log.baseIndex >= index || durable.log.hashAt(index) === hash) holders.add(id);
  }
  if (!isQuorumOf(membership, holders)) {
    const holderNames = [...holders].join(" ") || "(none)";
    const quorum = votersText(membership);
    violated(
      "R10 commit is durable on a quorum",
      `${by} committed entry ${index}, durable only on ${holderNames}; voters are ${quorum}`,
    );
  }
}

/** R13, Figure 2: matchIndex never decreases within a term, except for a learner that has lost its log. */
export function checkMatchIndexMonotonic(
  { matchIndexes }: GroundTruth,
  { id }: WatchedReplica,
  { node, follower }: { node: ObservedNode["node"]; follower: WatchedReplica | undefined },
): void {
  const match = follower && node.matchIndexOf(follower.id);
  if (follower === undefined || match === undefined) return;
  const key = packKey(node.term, follower.number);
  const before = matchIndexes.get(key) ?? 0;
  if (match < before) {
    violated(
      "R13 matchIndex grows",
      `${id} lowered the matchIndex of ${follower.id} from ${before} to ${match} in term ${node.term}`,
    );
  }
  matchIndexes.set(key, match);
}

/** A follower that is added again starts without a matchIndex. */
export function resetNewMatchIndexes(
  { matchIndexes }: GroundTruth,
  { node, lastState }: ObservedNode,
  replicas: readonly WatchedReplica[],
): void {
  const before = members(lastState.membership);
  for (const { id, number } of replicas) if (!before.includes(id)) matchIndexes.delete(packKey(node.term, number));
}

/** A learner may restart with an empty disk, so its matchIndex is reset. */
export function resetLearnerMatchIndex(
  { matchIndexes, replicaNumbers }: GroundTruth,
  { node }: ObservedNode,
  id: string,
): void {
  const number = replicaNumbers.get(id);
  if (number !== undefined && !isVoter(node.membership, id)) matchIndexes.delete(packKey(node.term, number));
}

/** R13, Figure 2: a follower durably holds the leader's entries up to its matchIndex. */
export function checkMatchIndexDurable(
  { id }: WatchedReplica,
  { node, readyLog }: ObservedNode,
  follower: WatchedReplica | undefined,
): void {
  if (follower === undefined) return;
  const match = node.matchIndexOf(follower.id);
  if (match === undefined) return;
  const { hardState, log } = follower.durable;
  if (hardState?.currentTerm !== node.term || match <= log.baseIndex || match <= readyLog.baseIndex) return;
  if (match > readyLog.lastIndex) return;
  if (log.hashAt(match) !== readyLog.hashAt(match)) {
    violated(
      "R13 matchIndex is durable",
      `${id} believes that ${follower.id} holds its entry ${match}, which it does not`,
    );
  }
}

/** R15, §5.3: a follower commits only as far as the message has verified its log. */
export function checkFollowerCommit({ id }: WatchedReplica, { node, lastState }: ObservedNode, message: Message): void {
  if (message.type !== "AppendEntries" || node.commitIndex <= lastState.commitIndex) return;
  const verified = message.prevLogIndex + message.entries.length;
  if (node.commitIndex > verified) {
    violated(
      "R15 commit only what is verified",
      `${id} raised its commit index to ${node.commitIndex}; the message from ${message.from} verified its log up to ${verified}`,
    );
  }
}

/** R7, §5.4.3: no two replicas ever have different entries committed at an index. */
export function checkCommittedEntry(truth: GroundTruth, id: string, index: LogIndex, hash: number | undefined): void {
  if (index > truth.committed.length) {
    violated("R7 state machine safety", `${id} treats entry ${index} as committed, but no leader committed it`);
  }
  if (committedHash(truth, index) !== hash) {
    violated("R7 state machine safety", `${id}'s log differs from the committed log at or before entry ${index}`);
  }
}

/** Records the first commit of an entry, against which all later commits at its index are compared. */
export function recordFirstCommit(
  truth: GroundTruth,
  { index, term, hash, committedIn }: { index: LogIndex; term: Term; hash: number; committedIn: Term },
): void {
  if (index !== truth.committed.length + 1)
    violated("R7 state machine safety", `entry ${index} was committed out of order`);
  truth.committed.push({ term, hash, committedIn, stateHash: undefined });
}

/** R5, R7: a replica's committed prefix equals the committed log. One hash covers the whole prefix. */
export function checkCommittedPrefix(truth: GroundTruth, { id, running }: WatchedReplica): void {
  if (running === undefined) return;
  const { readyLog, readyCommitIndex } = running;
  if (
    readyCommitIndex >= readyLog.baseIndex &&
    readyLog.hashAt(readyCommitIndex) !== committedHash(truth, readyCommitIndex)
  ) {
    violated(
      "R7 state machine safety",
      `${id}'s log differs from the committed log at or before entry ${readyCommitIndex}`,
    );
  }
}

/** D1: a restart recovers the synced log, with or without the write that was in progress. */
export function checkRecoveredLog(
  id: string,
  { found, synced, written }: Readonly<Record<"found" | "synced" | "written", LogImage>>,
): void {
  if ([synced, written].some((log) => found.lastIndex === log.lastIndex && found.lastHash === log.lastHash)) return;
  const [now, before] = [found, synced].map(({ lastIndex, lastTerm }) => `entry ${lastIndex} of term ${lastTerm}`);
  violated("D1 synced writes survive", `${id} recovered its log up to ${now}, but had synced it up to ${before}`);
}

/**
 * D2: a member applies an entry only once its own log holds it durably. Otherwise a power loss leaves the store ahead
 * of the log.
 */
export function checkAppliedDurable(truth: GroundTruth, { id, durable }: WatchedReplica, index: LogIndex): void {
  if (index <= durable.log.baseIndex || durable.log.hashAt(index) === committedHash(truth, index)) return;
  violated("D2 applied entries are durable", `${id} has applied entry ${index}, which its disk doesn't hold yet`);
}
