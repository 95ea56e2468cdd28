// The invariants of configurations (§6; dissertation §4).
import { isJoint, isVoter, type Ready, sameMembership } from "../../../raft/index.ts";
import { haveDisjointQuorums } from "../quorums.ts";
import { committedMembership, type GroundTruth, violated } from "./ground-truth.ts";
import type { ObservedNode, WatchedReplica } from "./watched-replica.ts";

/**
 * M1: if two configurations can be active at the same time, any two of their quorums intersect. Only a replica with
 * every committed entry can become the leader, so only the configurations of such replicas count.
 */
export function checkQuorumsOverlap(truth: GroundTruth, replicas: readonly WatchedReplica[]): void {
  const last = truth.committed.length;
  const inUse = [committedMembership(truth)];
  for (const { running } of replicas) {
    // A node that joined later knows no voters until its log names some, so it can't campaign.
    if (running === undefined || running.node.membership.voters.length === 0) continue;
    const { readyLog, node } = running;
    const complete =
      readyLog.lastIndex >= last && (last <= readyLog.baseIndex || matchesCommittedLog(truth, running, last));
    if (complete && !inUse.includes(node.membership)) inUse.push(node.membership);
  }
  for (const [at, one] of inUse.entries()) {
    for (const other of inUse.slice(at + 1)) {
      if (haveDisjointQuorums(one, other)) {
        violated(
          "M1 configurations overlap",
          `${JSON.stringify(one)} and ${JSON.stringify(other)} have disjoint quorums`,
        );
      }
    }
  }
}

function matchesCommittedLog({ committed }: GroundTruth, { readyLog }: ObservedNode, index: number): boolean {
  return readyLog.hashAt(index) === committed[index - 1]?.hash;
}

/**
 * M2, dissertation §4.1: a leader begins no change while one is uncommitted, nor before an entry of its term is
 * committed.
 */
export function checkOneChangeAtATime(
  { id }: WatchedReplica,
  { node, readyLog, leaderTerm }: ObservedNode,
  { entries }: Ready,
): void {
  if (node.role !== "leader" || leaderTerm !== node.term) return;
  for (const entry of entries) {
    if (entry.type !== "membership" || entry.term !== node.term) continue;
    const before = readyLog
      .entriesAfter(readyLog.baseIndex)
      .findLast((each) => each.type === "membership" && each.index < entry.index);
    if (before !== undefined && before.index > node.commitIndex) {
      violated(
        "M2 one change at a time",
        `${id} appended membership change ${entry.index} while change ${before.index} was not committed`,
      );
    }
    if ((readyLog.termAt(node.commitIndex) ?? node.term) < node.term) {
      violated(
        "M2 no change before a commit of the term",
        `${id} appended membership change ${entry.index} before committing in term ${node.term}`,
      );
    }
  }
}

/** M3, §6: the configuration in use is the last one in the log. */
export function checkLatestConfiguration({ id }: WatchedReplica, { node, readyLog }: ObservedNode): void {
  const last = readyLog.membershipAt(readyLog.lastIndex);
  if (last !== node.membership && !sameMembership(last, node.membership)) {
    violated(
      "M3 last configuration in the log",
      `${id} uses ${JSON.stringify(node.membership)}; its log says ${JSON.stringify(last)}`,
    );
  }
}

/** M5, §6: a leader steps down once its removal from the voters is committed. */
export function checkRemovedLeaderStepsDown({ id }: WatchedReplica, { node, readyLog }: ObservedNode): void {
  if (node.role !== "leader" || isVoter(node.membership, id) || isJoint(node.membership)) return;
  if (readyLog.lastMembershipIndex <= node.commitIndex && readyLog.lastIndex === node.lastIndex) {
    violated(
      "M5 a removed leader steps down",
      `${id} is still the leader although its removal at ${readyLog.lastMembershipIndex} is committed`,
    );
  }
}

/**
 * M8, dissertation §3.10: a leader accepts no proposals during a transfer; otherwise its successor might never catch
 * up.
 */
export function checkNoProposalInTransfer({ id }: WatchedReplica, { node, lastState }: ObservedNode): void {
  if (node.lastIndex <= lastState.lastIndex) return;
  const { transferTarget } = node.status();
  if (transferTarget !== undefined) {
    violated(
      "M8 no proposals while handing over",
      `${id} appended entry ${node.lastIndex} during a leadership transfer to ${transferTarget}`,
    );
  }
}
