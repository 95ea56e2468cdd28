// Reads the figures of a member for its metrics.
import { CLUSTER_VERSION, ETCD_VERSION } from "../../db/api/index.ts";
import type { Replica } from "../../db/replica/index.ts";
import type { ReplicatedMember } from "../member/replicated-member.ts";
import type { Peers } from "../peers/peers.ts";
import { type MemberFigures, MemberMetrics } from "./member-metrics.ts";

/** The metrics of a member that is about to start; `version` is this program's. */
export function createMetrics({
  version,
  droppedLogLines,
}: {
  readonly version: string;
  readonly droppedLogLines: () => number;
}): MemberMetrics {
  const versions = { server: ETCD_VERSION, cluster: CLUSTER_VERSION, keelson: version };
  return new MemberMetrics({ versions, droppedLogLines });
}

interface Measured {
  readonly member: ReplicatedMember;
  readonly replica: Replica;
  readonly peers: Pick<Peers, "statistics" | "activeSince">;
}

/** The current figures of a member. */
export function figuresOf({ member, replica, peers }: Measured): MemberFigures {
  const { store } = member.watchable;
  return {
    status: member.status(),
    leader: member.leader,
    isLearner: member.isLearner,
    memberId: member.memberId,
    proposalsPending: replica.pendingProposals,
    ...member.counts,
    storeRevision: store.revision,
    compactRevision: store.compactRevision,
    liveKeys: store.liveKeys,
    leases: store.leases().length,
    watching: member.watchable.metrics(),
    operations: store.operations,
    peers: peers.statistics(),
    get others() {
      const others = member.cluster.members().filter(({ id }) => id !== member.memberId);
      return others.map(({ id }) => ({ id, isConnected: peers.activeSince(id) !== undefined }));
    },
    alarms: member.alarms.list(),
  };
}
