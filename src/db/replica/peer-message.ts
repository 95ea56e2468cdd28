// The messages between replicas: Raft's own, and those for forwarded proposals, leases and snapshot transfers. Every
// message has the top-level fields `type`, `from` and `to`.

import type { LogIndex, Message, NodeId, Term } from "../../raft/index.ts";
import type { LeaseId, LeaseTtl } from "../mvcc/index.ts";
import type { ClockReading } from "./leases/cluster-clock.ts";
import type { ClockSample } from "./leases/voter-clocks.ts";
import { PROPOSAL_REFUSALS } from "./outcome.ts";

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** A follower asks the leader of `term` to append these commands, encoded by encodeProposal, in this order. */
export interface ProposalsForwarded extends Envelope {
  readonly type: "ProposalsForwarded";
  /**
   * Only the leader of exactly this term accepts the message. So once the follower has applied an entry of a later
   * term, it knows that these proposals can no longer enter the log.
   */
  readonly term: Term;
  /** Identifies the follower's process: a random number that is chosen at each startup. */
  readonly incarnation: number;
  /** The message's sequence number within that process. The leader ignores duplicate and reordered messages. */
  readonly batch: number;
  readonly proposals: readonly Uint8Array[];
}

/** The response to ProposalsForwarded for the commands that were rejected. That attempt will never append them. */
export interface ProposalsRefused extends Envelope {
  readonly type: "ProposalsRefused";
  /**
   * `term`, `incarnation` and `batch` repeat the request, so that a late response is not applied to a later attempt.
   */
  readonly term: Term;
  readonly incarnation: number;
  readonly batch: number;
  readonly refusals: readonly { readonly id: number; readonly reason: RefusedBy }[];
}

/**
 * The reasons for rejecting a forwarded proposal. "not-leader" means that the receiver does not lead in that term, is
 * transferring leadership, or does not know the cluster time yet. The follower then retries automatically.
 */
export const REFUSALS_BY_LEADER = [...PROPOSAL_REFUSALS, "not-leader"] as const;

export type RefusedBy = (typeof REFUSALS_BY_LEADER)[number];

/** A follower forwards lease requests to the leader. They are idempotent, and are retried until the leader responds. */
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
  /** Repeats the request's value, so that a restarted follower ignores responses to its earlier process. */
  readonly incarnation: number;
  readonly answers: readonly LeaseAnswer[];
}
export interface LeaseAnswer {
  readonly id: number;
  /** The lease's TTL. Undefined if the lease does not exist or has expired. */
  readonly time: LeaseTtl | undefined;
}

/** The leader's reading of the cluster's clock. Sent regularly while there are keys with a TTL. */
export interface ClockReported extends Envelope, ClockReading {
  readonly type: "ClockReported";
}

/** Precedes a member's response to a candidate that supports cluster version 8. */
export interface ClocksSampled extends Envelope, ClockSample {
  readonly type: "ClocksSampled";
}

/** A chunk of the leader's store, for a follower that needs entries that were compacted. */
export interface StoreChunk extends Envelope {
  readonly type: "StoreChunk";
  readonly term: Term;
  /** Distinguishes the streams of one leader. */
  readonly stream: number;
  /** The position of the chunk in the stream, starting at 0. */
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
  /**
   * "durable" means that the whole store is on the follower's disk. After "failed", the leader must begin a new stream.
   */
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
  | ClocksSampled
  | StoreChunk
  | StoreChunkResponse;
