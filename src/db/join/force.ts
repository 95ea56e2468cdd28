// The safety check for --force-new-cluster, which is only meant for a cluster that has lost its majority.
import type { MemberId } from "../../base/index.ts";
import { canSupport } from "./missing-entries.ts";
import type { Peer } from "./peer.ts";
import { majorityOf, membersAmong, type PeerAnswer } from "./reports.ts";

/** The member that was started with --force-new-cluster. */
interface Forced {
  readonly clusterId: bigint;
  readonly memberId: MemberId;
  /** The cluster's voters according to this member's log. */
  readonly voters: readonly MemberId[];
}

/**
 * Returns the peers that prove that the cluster is still alive, or an empty list. These are the peers that have a
 * leader or, failing that, a majority of running voters that is about to elect one (missing-entries.ts).
 * Peers of any epoch (epoch.ts) count, because a member that was forced earlier has taken over the cluster.
 */
export function livingPeers({ clusterId, memberId, voters }: Forced, answers: readonly PeerAnswer[]): readonly Peer[] {
  const sameCluster = membersAmong(answers).filter(({ report }) => report.clusterId === clusterId);
  const withLeader = sameCluster.filter(({ report }) => report.hasLeader);
  if (withLeader.length > 0) return withLeader.map(({ peer }) => peer);
  const reports = sameCluster
    .map(({ report }) => report)
    .filter(({ memberId: id }) => voters.some((one) => one === id));
  const running: Peer[] = [];
  for (const id of voters) {
    if (id === memberId) continue;
    const answer = sameCluster.find(({ report }) => report.memberId === id && canSupport(report, reports));
    if (answer !== undefined) running.push(answer.peer);
  }
  return running.length >= majorityOf(voters) ? running : [];
}
