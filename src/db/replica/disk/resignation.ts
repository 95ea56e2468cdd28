// The decision by which a leader with a bad disk gives up leadership. No step needs that disk.
import { isQuorum, type NodeId, type RaftStatus } from "../../../raft/index.ts";
import type { DiskFault } from "./disk-health.ts";

/** The part of Raft's status that the choice of a successor needs. */
interface Followers {
  readonly progress: ReadonlyMap<NodeId, { readonly matchIndex: number; readonly misses: number }>;
  readonly membership: { readonly voters: readonly NodeId[] };
}

interface ResignationFacts {
  readonly fault: DiskFault;
  readonly status: Pick<RaftStatus, "progress" | "membership" | "transferTarget">;
  /** The targets of this leader's failed transfers. A voter whose own disk is bad ignores one. */
  readonly tried: readonly NodeId[];
  /** This member has resigned, or failed to, a short while ago. */
  readonly isResting: boolean;
}

type ResignationStep =
  | { readonly type: "stay" | "step-down" | "give-up" }
  | { readonly type: "transfer"; readonly to: NodeId };

/**
 * A transfer comes first, because it costs no election timeout. If it fails, a leader whose log hangs steps down: any
 * other is better. One that still serves tries each voter, and then stays.
 */
export function nextResignationStep({ fault, status, tried, isResting }: ResignationFacts): ResignationStep {
  const isHung = fault === "log hangs";
  if (status.transferTarget !== undefined || (isResting && !isHung)) return { type: "stay" };
  const successors = successorsOf(status).filter((id) => status.progress.get(id)?.fault === undefined);
  // An election that needs this member's vote needs its log, too.
  if (fault !== "store hangs" && !isQuorum(status.membership, new Set(successors))) return { type: "stay" };
  if (isHung && tried.length > 0) return { type: "step-down" };
  const to = successors.find((id) => !tried.includes(id));
  if (to !== undefined) return { type: "transfer", to };
  return { type: tried.length > 0 ? "give-up" : "stay" };
}

/** The voters that answer a leader; first the one that has most of the log. */
export function successorsOf({ progress, membership }: Followers): readonly NodeId[] {
  return [...progress]
    .filter(([node, { misses }]) => membership.voters.includes(node) && misses === 0)
    .sort(([, a], [, b]) => b.matchIndex - a.matchIndex)
    .map(([node]) => node);
}
