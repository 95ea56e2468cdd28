// Brute-force quorum calculations. They share no code with src/raft, so that each implementation checks the other.
import type { Membership } from "../../raft/index.ts";

/** Whether `ids` hold more than half of the voters, of both halves if the configuration is joint. */
export function isQuorumOf({ voters, votersOutgoing }: Membership, ids: ReadonlySet<string>): boolean {
  const holdsMostOf = (half: readonly string[]) =>
    half.length === 0 || 2 * half.filter((id) => ids.has(id)).length > half.length;
  return holdsMostOf(voters) && holdsMostOf(votersOutgoing);
}

/** Whether `id` receives the log, as a voter of either half or as a learner. */
export function belongsTo({ voters, votersOutgoing, learners }: Membership, id: string): boolean {
  return voters.includes(id) || votersOutgoing.includes(id) || learners.includes(id);
}

/** All subsets of a list, the empty one included. */
export function subsetsOf<T>(list: readonly T[]): T[][] {
  return Array.from({ length: 2 ** list.length }, (_, mask) => list.filter((_item, bit) => (mask >> bit) % 2 === 1));
}

/** The cache is bounded, because runs with random ids never repeat a query. */
const CACHE_SIZE_MAX = 10_000;
const cache = new Map<string, boolean>();

/** Returns whether two configurations have quorums with no node in common, which would allow a split brain. */
export function haveDisjointQuorums(one: Membership, other: Membership): boolean {
  const key = JSON.stringify([one.voters, one.votersOutgoing, other.voters, other.votersOutgoing]);
  const known = cache.get(key);
  if (known !== undefined) return known;
  const allVoters = [...new Set([one, other].flatMap(({ voters, votersOutgoing }) => [...voters, ...votersOutgoing]))];
  const disjoint = subsetsOf(allVoters).some((side) => {
    const ids = new Set(side);
    const rest = new Set(allVoters.filter((id) => !ids.has(id)));
    return isQuorumOf(one, ids) && isQuorumOf(other, rest);
  });
  if (cache.size >= CACHE_SIZE_MAX) cache.clear();
  cache.set(key, disjoint);
  return disjoint;
}
