// The guard of --force-new-cluster, which is meant for a cluster that has lost its majority.
import type { MemberId } from "../../base/index.ts";
import type { Peer } from "./peer.ts";
import { hasLeader, majorityOf, membersAmong, type PeerAnswer } from "./reports.ts";

interface Forced {
  readonly clusterId: bigint;
  readonly memberId: MemberId;
  /** According to its log. */
  readonly voters: readonly MemberId[];
}

/**
 * The peers that show the cluster to be alive: one with a leader, or a majority that is about to elect one. Their epoch
 * doesn't matter: a survivor that was forced earlier is the cluster now.
 */
export function livingPeers({ clusterId, memberId, voters }: Forced, answers: readonly PeerAnswer[]): readonly Peer[] {
  const own = membersAmong(answers).filter(({ report }) => report.clusterId === clusterId);
  const led = own.filter(({ report }) => hasLeader(report));
  if (led.length > 0) return led.map(({ peer }) => peer);
  const running = voters.flatMap(
    (id) => own.find(({ report }) => id !== memberId && report.memberId === id)?.peer ?? [],
  );
  return running.length >= majorityOf(voters) ? running : [];
}
