// The rule that keeps only one of two clusters ready, when both claim the same machine.
//
// Problem: members 1, 2, 3 are behind one Service. A backup is restored on 1 alone, as a cluster of one. Members 2 and 3
// still have a quorum, and list 1 as a member that is down. Clients would see two sets of data.
//
// Idea: a member isn't ready while another cluster lists its name and URL, and has a leader and more running voters.
// Members that were each forced list no one else. They have one cluster id, and each other as seeds, which counts, too.
import { type ClusterEpoch, isSameEpoch, peerClusterId } from "./epoch.ts";
import { type Peer, sharesUrl } from "./peer.ts";
import { hasLeader, type MemberAnswer, majorityOf, membersAmong, type PeerAnswer } from "./reports.ts";

/** The member that decides. */
export interface Claimed extends Peer, ClusterEpoch {
  /** The members of its own cluster. */
  readonly members: readonly Pick<Peer, "peerUrls">[];
  /** The voters that it is connected to, itself included. */
  readonly runningVoters: number;
}

/**
 * The answer of a cluster that takes precedence, if there is one. Here `isSeed` means that the peer and this member are
 * each other's seeds.
 */
export function findRival(self: Claimed, answers: readonly PeerAnswer[]): MemberAnswer | undefined {
  return membersAmong(answers).find(({ peer, report }) => {
    // A member that has never started has no name yet.
    const isListed = report.members.some((member) => sharesUrl(member, self) && [self.name, ""].includes(member.name));
    const isSibling = report.clusterId === self.clusterId && answers.some((one) => one.peer === peer && one.isSeed);
    if (isSameEpoch(report, self) || !hasLeader(report) || !(isListed || isSibling)) return false;
    const { runningVoters = majorityOf(report.voters) } = report;
    if (runningVoters !== self.runningVoters) return runningVoters > self.runningVoters;
    // The peer applies this rule, too, and exactly one of the two must yield.
    const listsPeer = self.members.some((member) => sharesUrl(member, peer));
    return isListed === listsPeer ? peerClusterId(report) < peerClusterId(self) : isListed;
  });
}
