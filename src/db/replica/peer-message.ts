// The messages between the replicas of a cluster: Raft's, and those for proposals, leases and stores. Flat: one `type`,
// `from`, `to`.

import type { LogIndex, Message, NodeId, Term } from "../../raft/index.ts";
import type { LeaseId, LeaseTtl } from "../mvcc/index.ts";
import type { ClockReading } from "./leases/cluster-clock.ts";
import { PROPOSAL_REFUSALS } from "./outcome.ts";

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** A follower asks the leader of `term` to append these commands, encoded by encodeProposal, in this order. */
export interface ProposalsForwarded extends Envelope {
  readonly type: "ProposalsForwarded";
  /** Only the leader of exactly this term accepts it, so no proposal enters the log later than its origin expects. */
  readonly term: Term;
  /**
   * The origin's incarnation, and the number of this message since its start. Duplicates and late messages are ignored.
   */
  readonly incarnation: number;
  readonly batch: number;
  readonly proposals: readonly Uint8Array[];
}

/** These commands were not appended, and never will be. */
export interface ProposalsRefused extends Envelope {
  readonly type: "ProposalsRefused";
  /** Identifies the message that is answered, so that a late answer isn't applied to a later attempt. */
  readonly term: Term;
  readonly incarnation: number;
  readonly batch: number;
  readonly refusals: readonly { readonly id: number; readonly reason: RefusedBy }[];
}

/**
 * "not-leader": it doesn't lead in that term, is about to hand over, or doesn't know the cluster's time yet. The origin
 * proposes the command again by itself.
 */
export const REFUSALS_BY_LEADER = [...PROPOSAL_REFUSALS, "not-leader"] as const;

export type RefusedBy = (typeof REFUSALS_BY_LEADER)[number];

/** A follower asks the leader about leases. Idempotent, and retried until it is answered. */
export interface LeasesAsked extends Envelope {
  readonly type: "LeasesAsked";
  readonly incarnation: number;
  readonly requests: readonly LeaseRequest[];
}
export interface LeaseRequest {
  readonly id: number;
  readonly action: "keep-alive" | "time-to-live";
  readonly lease: LeaseId;
}
export interface LeasesAnswered extends Envelope {
  readonly type: "LeasesAnswered";
  readonly incarnation: number;
  readonly answers: readonly LeaseAnswer[];
}
export interface LeaseAnswer {
  readonly id: number;
  /** Undefined: the lease doesn't exist, or has expired. */
  readonly time: LeaseTtl | undefined;
}

/** The leader's reading of the cluster's clock. Sent regularly while there are keys with a TTL. */
export interface ClockReported extends Envelope, ClockReading {
  readonly type: "ClockReported";
}

/** A chunk of the leader's store, for a follower that needs entries that were compacted. */
export interface StoreChunk extends Envelope {
  readonly type: "StoreChunk";
  readonly term: Term;
  /** Distinguishes the streams of one leader. */
  readonly stream: number;
  /** From 0, in order. */
  readonly sequence: number;
  readonly chunk: Uint8Array;
  /** The streamed store has applied the log up to this index. */
  readonly appliedIndex: LogIndex;
  readonly isLast: boolean;
}

/** How much of a stream the follower has received. */
export interface StoreChunkResponse extends Envelope {
  readonly type: "StoreChunkResponse";
  readonly term: Term;
  readonly stream: number;
  /** The next chunk to send; everything before has been received. */
  readonly nextSequence: number;
  /** "receiving"; "durable": the whole store is on the follower's disk; "failed": begin a new stream. */
  readonly state: "receiving" | "durable" | "failed";
}

/** Every message between replicas. */
export type PeerMessage =
  | Message
  | ProposalsForwarded
  | ProposalsRefused
  | LeasesAsked
  | LeasesAnswered
  | ClockReported
  | StoreChunk
  | StoreChunkResponse;
