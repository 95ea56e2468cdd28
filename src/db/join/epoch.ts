// The epoch of a cluster. It distinguishes histories that share a cluster id.
//
// Problem: in a cluster of members 1, 2 and 3, member 1 is started with --force-new-cluster while 2 and 3 are only
// partitioned away. Clients must keep seeing the old cluster id, so both halves have it. Member 1 has removed the
// others from its membership, and would tell them so when the partition heals.
//
// Idea: the forced member chooses a random epoch. A cluster whose voters have all changed their addresses gets one too
// (move.ts). Peers of different epochs treat each other like members of different clusters.

export interface ClusterEpoch {
  readonly clusterId: bigint;
  /** Undefined in the epoch in which the cluster began. */
  readonly epoch?: bigint | undefined;
}

/**
 * Returns the cluster id for the peer protocol, which includes the epoch. In the first epoch it equals the plain
 * cluster id, so it is compatible with releases that have no epochs.
 */
export function peerClusterId({ clusterId, epoch = 0n }: ClusterEpoch): bigint {
  return clusterId ^ epoch;
}

export function isSameEpoch(one: ClusterEpoch, other: ClusterEpoch): boolean {
  return one.clusterId === other.clusterId && one.epoch === other.epoch;
}
