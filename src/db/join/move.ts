// The decision of a member whose directory has moved: its peer URL flag has changed, and its log has the old URL.
//
// Problem: the directory may be a copy, and the original may still exist. Members 1, 2, 3, and 2 is cloned. If the
// clone acknowledges entries as 2, leader 1 commits them. Then 1 crashes, and the real 2 elects 3 without them.
//
// Idea: a moved directory never votes or acknowledges in its old epoch, unless the cluster has recorded the new URL.
//
//   a peer lists the new URL under this id   `member update` came first: continue
//   a peer has a leader                      replace the former self through the log (decision.ts)
//   all voters have moved, and answer        continue together in a new epoch, which the originals refuse
//
// The new epoch combines the random ids that the voters have stored, so each of them computes the same one.
import type { MemberId } from "../../base/index.ts";
import { isSameEpoch } from "./epoch.ts";
import { sharesUrl } from "./peer.ts";
import { type MovedReport, membersAmong, type PeerAnswer, type Relocation } from "./reports.ts";

/** The member continues under its id. `relocation` is undefined if its epoch stays. */
export interface Resumption {
  readonly type: "resume";
  readonly epoch: bigint | undefined;
  readonly relocation: Relocation | undefined;
}

/** Undefined: it must not continue under its id, at least not yet. */
export function decideMove(self: MovedReport, answers: readonly PeerAnswer[]): Resumption | undefined {
  const { id, moveId, to } = self.mover;
  const members = membersAmong(answers).map(({ report }) => report);
  const begun = members.find(
    ({ clusterId, relocation = [] }) => clusterId === self.clusterId && relocation.some((one) => one.moveId === moveId),
  );
  if (begun !== undefined) return { type: "resume", epoch: begun.epoch, relocation: begun.relocation };

  const unmoved = members.filter((report) => isSameEpoch(report, self));
  const isRecorded = unmoved.some(
    ({ members: listed, appliedIndex = Number.POSITIVE_INFINITY }) =>
      appliedIndex > self.commitIndex &&
      listed.some((member) => member.id === id && sharesUrl(member, { peerUrls: to })),
  );
  if (isRecorded) return { type: "resume", epoch: self.epoch, relocation: undefined };

  const others = answers.flatMap(({ report }) => (report?.type === "moved" && isSameEpoch(report, self) ? report : []));
  // Two URLs may lead to one process, but two processes under one id are two copies.
  const moved = [...new Map([self, ...others].map((report) => [report.mover.moveId, report])).values()];
  const ids = new Set<MemberId>(moved.map(({ mover }) => mover.id));
  const { voters, lastIndex } = moved.reduce((newest, report) => (isNewer(report, newest) ? report : newest));
  const isOutdated = unmoved.some(({ isLeader, appliedIndex = 0 }) => isLeader || appliedIndex > lastIndex);
  if (isOutdated || ids.size < moved.length || voters.length === 0 || voters.some((voter) => !ids.has(voter)))
    return undefined;
  const relocation = moved.map(({ mover }) => mover);
  const epoch = relocation.reduce((sum, mover) => (voters.includes(mover.id) ? sum ^ mover.moveId : sum), 0n);
  return { type: "resume", epoch, relocation };
}

/** §5.4.1: the later term wins, and then the longer log. */
function isNewer(one: MovedReport, other: MovedReport): boolean {
  return one.lastTerm === other.lastTerm ? one.lastIndex > other.lastIndex : one.lastTerm > other.lastTerm;
}
