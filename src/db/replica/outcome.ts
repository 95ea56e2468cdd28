// The ids, refusals and outcomes of requests to a replica.

import type { LogIndex, Term } from "../../raft/index.ts";
import type { LeaseTtl } from "../mvcc/index.ts";
import { CLUSTER_REFUSALS, type MemberCommandResult } from "./commands/member-command.ts";

/** Identifies a proposal, a batch of reads or a lease request, since the replica started. */
export type RequestId = number;

/** Why a request is refused. It will never be executed. */
export const PROPOSAL_REFUSALS = [
  ...CLUSTER_REFUSALS,
  "too-large",
  /** Too many requests are pending. */
  "too-many-requests",
  /** This member was removed from the cluster. */
  "removed",
  /** Some members have a version that doesn't know the command. */
  "unsupported-by-members",
] as const;

export type ProposalRefusal = (typeof PROPOSAL_REFUSALS)[number];

/** The id under which a queued proposal's outcome will be reported, or the reason why it was not queued. */
export type EnqueueResult = { readonly id: RequestId } | { readonly refused: ProposalRefusal | "too-many-deletions" };

/** The outcome of a proposal. */
export type ProposalOutcome =
  /** Applied at this place of the log; `result` may be a refusal by the state machine. */
  | {
      readonly type: "applied";
      readonly id: RequestId;
      readonly index: LogIndex;
      readonly term: Term;
      readonly result: MemberCommandResult;
    }
  /** Not executed, and it never will be. */
  | { readonly type: "refused"; readonly id: RequestId; readonly reason: ProposalRefusal }
  /** Outcome unknown: a snapshot from the leader replaced that part of the log. */
  | { readonly type: "indeterminate"; readonly id: RequestId };

/** The reads of this batch may be served from the store now. */
export interface ReadOutcome {
  readonly id: RequestId;
  /** The store has applied at least this index. */
  readonly readIndex: LogIndex;
}

export interface LeaseOutcome {
  readonly id: RequestId;
  /** After a keep-alive, the lease's new time. Undefined: the lease doesn't exist. */
  readonly time: LeaseTtl | undefined;
}
