// Reachability and quorums during a partition.
import type { PartitionView, RunView, TraceNodeId } from "../../trace/index.ts";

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

/** Whether a replica can exchange messages with a majority of `voters`. */
export function reachesMajority(
  partition: PartitionView,
  replica: TraceNodeId,
  voters: readonly TraceNodeId[],
): boolean {
  return reachableFrom(partition, replica, voters).length >= majoritySize(voters.length);
}

/** The voters, as `replica` knows them; all replicas if the trace reports no membership. */
export function votersOf({ replicas }: RunView, replica?: TraceNodeId): readonly TraceNodeId[] {
  const views = replica === undefined ? Object.values(replicas) : [replicas[replica]];
  const voters = views.find((view) => view?.membership !== undefined)?.membership?.voters;
  return voters ?? Object.keys(replicas);
}

/** Whether `ids` form a quorum: a majority of the voters, and during joint consensus also of the outgoing voters. */
export function formsQuorum(view: RunView, ids: readonly TraceNodeId[], replica?: TraceNodeId): boolean {
  const outgoing = replica === undefined ? undefined : view.replicas[replica]?.membership?.outgoing;
  return [votersOf(view, replica), ...(outgoing === undefined || outgoing.length === 0 ? [] : [outgoing])].every(
    (voters) => voters.filter((id) => ids.includes(id)).length >= majoritySize(voters.length),
  );
}

/** The size of a majority of `count` members. */
export function majoritySize(count: number): number {
  return Math.floor(count / 2) + 1;
}
