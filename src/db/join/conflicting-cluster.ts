// Detects a conflicting cluster: another cluster that also counts this machine as its member. Only one of the two
// clusters may pass its readiness checks.
//
// Problem: members 1, 2 and 3 are behind one load balancer. A backup is restored on 1 alone, as a single-member
// cluster. Members 2 and 3 still have a quorum, and list 1 as a member that is down. Clients would see two sets of
// data.
//
// Idea: a member isn't ready while another cluster lists its name and URL, has a leader, and has more running voters.
// Two members that were each started with --force-new-cluster no longer list each other. They conflict all the same
// if they share a cluster id, and have each other in --initial-cluster.
import { type ClusterEpoch, isSameEpoch, peerClusterId } from "./epoch.ts";
import { type Peer, sharesUrl } from "./peer.ts";
import { hasLeader, type MemberAnswer, majorityOf, membersAmong, type PeerAnswer } from "./reports.ts";

/** The local member, which another cluster may claim. */
export interface Claimed extends Peer, ClusterEpoch {
  /** The members of this member's own cluster. */
  readonly members: readonly Pick<Peer, "peerUrls">[];
  /** The number of voters that this member is connected to, including itself. */
  readonly runningVoters: number;
}

/**
 * Returns the response of a peer whose cluster takes precedence over this member's, if there is one. In `answers`,
 * `isSeed` means that the peer and this member have each other in --initial-cluster.
 */
export function findConflictingCluster(self: Claimed, answers: readonly PeerAnswer[]): MemberAnswer | undefined {
  return membersAmong(answers).find(({ peer, report }) => {
    // The peer lists this member with an empty name if it has never started in the peer's cluster.
    const listsSelf = report.members.some((member) => sharesUrl(member, self) && [self.name, ""].includes(member.name));
    const isMutualSeed = answers.some((answer) => answer.peer === peer && answer.isSeed);
    const isSibling = report.clusterId === self.clusterId && isMutualSeed;
    const isOwnCluster = isSameEpoch(report, self);
    if (isOwnCluster || !hasLeader(report)) return false;
    if (!listsSelf && !isSibling) return false;
    // Earlier releases don't report the number, but a cluster with a leader has at least a majority.
    const { runningVoters = majorityOf(report.voters) } = report;
    if (runningVoters !== self.runningVoters) return runningVoters > self.runningVoters;
    // The peer breaks the tie by the same rule, so that exactly one side yields. If only one cluster lists the other's
    // member, that cluster wins. Otherwise the lower id wins.
    const listsPeer = self.members.some((member) => sharesUrl(member, peer));
    if (listsSelf !== listsPeer) return listsSelf;
    return peerClusterId(report) < peerClusterId(self);
  });
}
