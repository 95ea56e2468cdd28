// Reachability and quorums during a partition.
import { ownValue } from "../../../base/index.ts";
import type { PartitionView, RunView, TraceMembership, TraceNodeId } from "../../trace/index.ts";

/** Whether messages of `from` don't reach `to`. */
export function isCut(partition: PartitionView | undefined, from: TraceNodeId, to: TraceNodeId): boolean {
  if (partition === undefined || from === to) return false;
  const { groups, oneWay = [] } = partition;
  const side = groups.find((group) => group.includes(from));
  return (side !== undefined && !side.includes(to)) || oneWay.some((link) => link.from === from && link.to === to);
}

/** The members of `others` that can exchange messages with a replica in both directions, itself included. */
export function reachableFrom(
  partition: PartitionView | undefined,
  replica: TraceNodeId,
  others: readonly TraceNodeId[],
): readonly TraceNodeId[] {
  return others.filter((other) => !isCut(partition, replica, other) && !isCut(partition, other, replica));
}

/** Whether a replica can exchange messages with a quorum. */
export function reachesQuorum(
  partition: PartitionView | undefined,
  replica: TraceNodeId,
  membership: TraceMembership,
): boolean {
  return formsQuorum(membership, reachableFrom(partition, replica, votersOf(membership)));
}

/** The replicas that cannot exchange messages with a quorum. Texts and drawings call only these "cut off". */
export function cutOffAmong(
  partition: PartitionView | undefined,
  replicas: readonly TraceNodeId[],
  membership: TraceMembership,
): readonly TraceNodeId[] {
  return replicas.filter((replica) => !reachesQuorum(partition, replica, membership));
}

/** The membership as `replica` knows it. If the trace reports none, all replicas are voters. */
export function membershipOf({ replicas }: RunView, replica: TraceNodeId): TraceMembership {
  return ownValue(replicas, replica)?.membership ?? { voters: Object.keys(replicas) };
}

/** The voters, including the outgoing voters during joint consensus. */
export function votersOf({ voters, outgoing = [] }: TraceMembership): readonly TraceNodeId[] {
  return [...new Set([...voters, ...outgoing])];
}

/** Whether `ids` form a quorum: a majority of the voters, and during joint consensus also of the outgoing voters. */
export function formsQuorum({ voters, outgoing = [] }: TraceMembership, ids: readonly TraceNodeId[]): boolean {
  const hasMajority = (half: readonly TraceNodeId[]) =>
    half.filter((id) => ids.includes(id)).length >= majoritySize(half.length);
  return hasMajority(voters) && (outgoing.length === 0 || hasMajority(outgoing));
}

/** The size of a majority of `count` members. */
export function majoritySize(count: number): number {
  return Math.floor(count / 2) + 1;
}
