// The reasons why an action of a scenario is not carried out. They are not part of the trace or its hash.
import type { EnqueueResult, MemberCommandResult } from "../../../db/replica/index.ts";
import type { RequestResult } from "../../../raft/index.ts";

export type RejectionReason =
  /** The client runs one operation at a time. */
  | "client-busy"
  | "unknown-member"
  | "member-down"
  /** The member does not campaign, because it has heard from a leader recently. */
  | "has-leader"
  /** The remaining disks would not be a quorum. */
  | "quorum-at-risk"
  /** The simulated system has no such clients or requests. */
  | "unsupported"
  /** The member gave up waiting for the outcome, so the request may still take effect. */
  | "timeout"
  | Extract<RequestResult, { accepted: false }>["reason"]
  | Extract<EnqueueResult | MemberCommandResult, { refused: unknown }>["refused"];

/** Reports that an action was not carried out. It may be called long after the action's time. */
export type Reject = (reason: RejectionReason) => void;

/** A decision of a scenario that was not carried out. */
export interface Rejection {
  /** An index into the scenario's decisions. */
  readonly decision: number;
  readonly reason: RejectionReason;
}
