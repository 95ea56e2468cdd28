// The epoch of a cluster. It distinguishes histories that share a cluster id.
//
// Problem: members 1, 2, 3, and 1 is started with --force-new-cluster while 2 and 3 are only cut off. Clients must see
// the old cluster id, so both halves have it. Member 1 has "removed" the others, and would tell them so.
//
// Idea: the forced member draws a random epoch, and so do members that have all moved (move.ts). Peers of different
// epochs treat each other like members of different clusters.

export interface ClusterEpoch {
  readonly clusterId: bigint;
  /** Undefined in the epoch in which the cluster began. */
  readonly epoch?: bigint | undefined;
}

/** The id that peers compare. In the first epoch it is the cluster id, which earlier releases compare. */
export function peerClusterId({ clusterId, epoch = 0n }: ClusterEpoch): bigint {
  return clusterId ^ epoch;
}

export function isSameEpoch(one: ClusterEpoch, other: ClusterEpoch): boolean {
  return one.clusterId === other.clusterId && one.epoch === other.epoch;
}
