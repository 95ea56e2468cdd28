// Quorum arithmetic. A configuration has two halves, `voters` and `votersOutgoing`, and a quorum is a majority of each
// (§6). Outside a joint configuration the second half is empty, and an empty half imposes no condition.
import type { NodeId } from "./entry.ts";
import type { Membership } from "./membership.ts";

/** Result of counting votes: "pending" while the missing answers could still decide either way. */
export type VoteResult = "won" | "lost" | "pending";

/** The number of voters that make a majority of `count`. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * Returns the highest value that a quorum has reached, for values that only grow (match indexes, read rounds, send
 * times). `reached` returns a voter's value, or -Infinity or 0 if the voter has reported nothing.
 */
export function quorumValue(membership: Membership, reached: (id: NodeId) => number): number {
  return Math.min(majorityValue(membership.voters, reached), majorityValue(membership.votersOutgoing, reached));
}

/** Counts the votes of the configuration's voters; others don't count. */
export function countVotes(membership: Membership, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  const halves = [countHalf(membership.voters, votes), countHalf(membership.votersOutgoing, votes)];
  if (halves.includes("lost")) return "lost";
  return halves.includes("pending") ? "pending" : "won";
}

/** A set of nodes that needn't be iterable. */
type Nodes = Pick<ReadonlySet<NodeId>, "has">;

/** Whether `ids` contain a quorum of the configuration. */
export function isQuorum(membership: Membership, ids: Nodes): boolean {
  return missingVoters(membership.voters, ids) <= 0 && missingVoters(membership.votersOutgoing, ids) <= 0;
}

/**
 * Picks just enough `candidates`, in order, to form a quorum together with `covered`. Thrifty replication sends only to
 * these. If no quorum is possible, returns every candidate that brings one closer.
 */
export function completeQuorum(
  membership: Membership,
  covered: ReadonlySet<NodeId>,
  candidates: readonly NodeId[],
): NodeId[] {
  const halves = [membership.voters, membership.votersOutgoing].map((voters) => ({
    voters,
    missing: missingVoters(voters, covered),
  }));
  const chosen: NodeId[] = [];
  for (const id of new Set(candidates)) {
    if (covered.has(id)) continue;
    const halvesInNeed = halves.filter((half) => half.missing > 0 && half.voters.includes(id));
    if (halvesInNeed.length === 0) continue;
    for (const half of halvesInNeed) half.missing--;
    chosen.push(id);
  }
  return chosen;
}

/** Returns how many more voters `ids` needs for a majority. Zero or less means that it has one. */
function missingVoters(voters: readonly NodeId[], ids: Nodes): number {
  if (voters.length === 0) return 0;
  let missing = majorityOf(voters.length);
  for (const id of voters) if (ids.has(id)) missing--;
  return missing;
}

/** Returns the highest value that a majority of `voters` has reached, or Infinity for an empty half. */
function majorityValue(voters: readonly NodeId[], reached: (id: NodeId) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  const values = voters.map(reached);
  const needed = majorityOf(voters.length);
  let highest = Number.NEGATIVE_INFINITY;
  for (const value of values) {
    if (value <= highest) continue;
    let reachedBy = 0;
    for (const other of values) if (other >= value) reachedBy++;
    if (reachedBy >= needed) highest = value;
  }
  return highest;
}

function countHalf(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  if (voters.length === 0) return "won";
  const needed = majorityOf(voters.length);
  const granted = voters.filter((id) => votes.get(id) === true).length;
  const refused = voters.filter((id) => votes.get(id) === false).length;
  if (granted >= needed) return "won";
  return voters.length - refused < needed ? "lost" : "pending";
}
