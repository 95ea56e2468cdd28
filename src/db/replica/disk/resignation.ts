// Decides how a leader with a slow or hung disk gives up leadership. None of the steps writes to that disk.
import { isQuorum, type NodeId, type RaftStatus } from "../../../raft/index.ts";
import type { DiskFault } from "./disk-health.ts";

/** The part of Raft's status that the choice of a successor needs. `misses` counts unanswered messages in a row. */
interface Followers {
  readonly progress: ReadonlyMap<NodeId, { readonly matchIndex: number; readonly misses: number }>;
  readonly membership: { readonly voters: readonly NodeId[] };
}

interface ResignationFacts {
  readonly fault: DiskFault;
  readonly status: Pick<RaftStatus, "progress" | "membership" | "transferTarget">;
  /** The targets of this leader's failed transfers. A voter whose own disk is faulty ignores a transfer request. */
  readonly tried: readonly NodeId[];
  /** Whether this member is backing off, because it recently resigned or tried to. */
  readonly isResting: boolean;
}

/** "stay" does nothing for now. "give-up" ends the attempt to resign, because all transfers have failed. */
type ResignationStep =
  { readonly type: "stay" | "step-down" | "give-up" } | { readonly type: "transfer"; readonly to: NodeId };

/**
 * Returns the leader's next step. A leadership transfer is tried first, because it avoids an election timeout. If the
 * transfer fails, a leader whose log hangs steps down, since any other leader is better. A leader that can still serve
 * requests tries each voter, and remains leader if all transfers fail.
 */
export function nextResignationStep({ fault, status, tried, isResting }: ResignationFacts): ResignationStep {
  const isHung = fault === "log hangs";
  if (status.transferTarget !== undefined) return { type: "stay" }; // a transfer is in progress
  if (isResting && !isHung) return { type: "stay" };
  // A follower's `fault` is unrelated to disk speed: it means that Raft found a problem such as a lost or diverged log.
  const successors = successorsOf(status).filter((id) => status.progress.get(id)?.fault === undefined);
  // The other voters must form a quorum on their own, because this member would have to write its vote to the faulty
  // log.
  const isLogFaulty = fault !== "store hangs";
  if (isLogFaulty && !isQuorum(status.membership, new Set(successors))) return { type: "stay" };
  if (isHung && tried.length > 0) return { type: "step-down" };
  const to = successors.find((id) => !tried.includes(id));
  if (to !== undefined) return { type: "transfer", to };
  // No candidate is left. If none was tried either, no voter is eligible yet, so wait for one.
  return { type: tried.length > 0 ? "give-up" : "stay" };
}

/** Returns the voters that are responding to the leader, with the most up-to-date voter first. */
export function successorsOf({ progress, membership }: Followers): readonly NodeId[] {
  return Array.from(progress, ([id, follower]) => ({ ...follower, id }))
    .filter(({ id, misses }) => membership.voters.includes(id) && misses === 0)
    .sort((a, b) => b.matchIndex - a.matchIndex)
    .map(({ id }) => id);
}
