// Decides whether a member may keep its id after its data directory has moved, that is, when it advertises other peer
// URLs than its log records.
//
// Problem: the directory may be a copy, and the original may still exist. Members 1, 2, 3, and 2 is cloned. If the
// clone acknowledges entries as 2, leader 1 commits them. Then 1 crashes, and the real 2 elects 3 without them.
//
// Idea: a moved directory never votes or acknowledges in its old epoch (epoch.ts), unless the cluster has recorded the
// new URL. An epoch distinguishes clusters that share an id: members of different epochs reject each other.
//
//   a peer lists the new URL under this id   an operator ran `member update`, so continue
//   the cluster has a leader                 have the old id removed, and join under a new one (decision.ts)
//   all voters have moved, and respond       continue together in a new epoch, which the originals reject
//
// The new epoch combines the random ids that the voters have stored, so each of them computes the same one.
import type { MemberId } from "../../base/index.ts";
import { isSameEpoch } from "./epoch.ts";
import { sharesUrl } from "./peer.ts";
import { type IdentifiedReport, type MovedReport, membersAmong, type PeerAnswer, type Relocation } from "./reports.ts";

/** The decision to continue under the same member id. `relocation` is set only if a new epoch begins. */
export interface Resumption {
  readonly type: "resume";
  readonly epoch: bigint | undefined;
  readonly relocation: Relocation | undefined;
}

/** Returns how the member can continue under its id, or undefined if it must not, at least not yet. */
export function decideMove(self: MovedReport, answers: readonly PeerAnswer[]): Resumption | undefined {
  const { id, moveId, to: newUrls } = self.mover;
  const members = membersAmong(answers).map(({ report }) => report);
  // Another member may already have started a new epoch that includes this move.
  const peerInNewEpoch = members.find(
    ({ clusterId, relocation = [] }) => clusterId === self.clusterId && relocation.some((one) => one.moveId === moveId),
  );
  if (peerInNewEpoch !== undefined)
    return { type: "resume", epoch: peerInNewEpoch.epoch, relocation: peerInNewEpoch.relocation };

  // A peer's membership counts only if it is newer than ours.
  const unmoved = members.filter((report) => isSameEpoch(report, self));
  const isRecorded = unmoved.some((report) => {
    const isAhead = report.appliedIndex > self.commitIndex;
    const listsNewUrl = report.members.some((member) => member.id === id && sharesUrl(member, { peerUrls: newUrls }));
    return isAhead && listsNewUrl;
  });
  if (isRecorded) return { type: "resume", epoch: self.epoch, relocation: undefined };
  return decideNewEpoch(self, answers, unmoved);
}

/** Starts a new epoch if all voters have moved. `unmoved` are the members that still run in the old epoch. */
function decideNewEpoch(
  self: MovedReport,
  answers: readonly PeerAnswer[],
  unmoved: readonly IdentifiedReport[],
): Resumption | undefined {
  const others = answers
    .map(({ report }) => report)
    .filter((report) => report?.type === "moved")
    .filter((report) => isSameEpoch(report, self));
  // Two URLs may lead to the same process, so deduplicate by move id.
  const byMoveId = new Map([self, ...others].map((report) => [report.mover.moveId, report]));
  const moved = [...byMoveId.values()];
  const ids = new Set<MemberId>(moved.map(({ mover }) => mover.id));
  const hasTwoCopiesOfMember = ids.size < moved.length;
  if (hasTwoCopiesOfMember) return undefined;

  // The most up-to-date log among the moved members determines the voters.
  const { voters, lastIndex } = moved.reduce((newest, report) => (isNewer(report, newest) ? report : newest));
  // The moved directories are stale copies if the old epoch still has a leader, or has applied entries that they lack.
  const isOutdated = unmoved.some(({ isLeader, appliedIndex }) => isLeader || appliedIndex > lastIndex);
  if (isOutdated) return undefined;
  const haveAllVotersMoved = voters.length > 0 && voters.every((voter) => ids.has(voter));
  if (!haveAllVotersMoved) return undefined;

  const relocation = moved.map(({ mover }) => mover);
  const movedVoters = relocation.filter(({ id }) => voters.includes(id));
  const epoch = movedVoters.reduce((combined, { moveId }) => combined ^ moveId, 0n);
  return { type: "resume", epoch, relocation };
}

/** Compares two logs as an election does (Raft §5.4.1): the later term wins, and then the longer log. */
function isNewer(one: MovedReport, other: MovedReport): boolean {
  return one.lastTerm === other.lastTerm ? one.lastIndex > other.lastIndex : one.lastTerm > other.lastTerm;
}
