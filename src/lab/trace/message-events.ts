// The trace events for messages, network partitions and client operations.
import type { JsonValue, TraceNodeId } from "./values.ts";

/**
 * A message from one sender to one receiver. A broadcast has one event per receiver.
 *
 * Unless the message is still in flight when the trace ends, one `deliver` or `drop` event with the same `id` follows,
 * or several if the message is duplicated.
 */
export interface SendEvent {
  readonly type: "send";
  readonly at: number;
  /** Unique within the run, from 1 upwards. */
  readonly id: number;
  readonly from: TraceNodeId;
  readonly to: TraceNodeId;
  /** The message's own type: "put", "ok", "append", ... */
  readonly message: string;
  /** Size of the datagram or frame, where there is one. */
  readonly bytes?: number;
  /** The Raft term that it carries. */
  readonly term?: number;
  /** Marks a heartbeat. Viewers collapse heartbeats and their responses. */
  readonly heartbeat?: boolean;
  /** A summary of its content: "after 4/2: entries 5..7, commit 4". */
  readonly summary?: string;
  /** The client's operation that it belongs to. */
  readonly operation?: number;
  /** The message in full, where the producer keeps it. */
  readonly body?: JsonValue;
}

/** A message that reached its receiver. */
export interface DeliverEvent {
  readonly type: "deliver";
  readonly at: number;
  readonly id: number;
  readonly from: TraceNodeId;
  readonly to: TraceNodeId;
  readonly message: string;
}

/**
 * The reason for a drop: a lossy link, a partition, a dead or unready receiver, a full socket or queue, a malformed
 * message, or a fault aimed at this message.
 */
export type DropReason = "loss" | "partition" | "dead" | "not-ready" | "overflow" | "malformed" | "aimed";

/** A message that won't be delivered. Each copy of a duplicated message has its own outcome. */
export interface DropEvent {
  readonly type: "drop";
  readonly at: number;
  readonly id: number;
  readonly from: TraceNodeId;
  readonly to: TraceNodeId;
  readonly message: string;
  readonly reason: DropReason;
  /** Further detail for people, for example what was wrong with a malformed message. */
  readonly detail?: string;
}

/** A client starts an operation. Its attempts and redirects appear as `send` events. */
export interface ClientInvokeEvent {
  readonly type: "client-invoke";
  readonly at: number;
  /** Unique within the run. The operation's `client-return` event has the same number. */
  readonly operation: number;
  readonly client: TraceNodeId;
  /** "get", "put", "append", "cas", ... */
  readonly name: string;
  /** Empty if the operation has no key, for example a membership change. */
  readonly key: string;
  /** The argument, where there is one. */
  readonly value?: JsonValue;
}

/** "unknown": there was no response, so the operation may or may not take effect, now or later. */
export type ClientOutcome = "ok" | "fail" | "unknown";

/** A client's operation ends. An operation without this event has an unknown outcome too. */
export interface ClientReturnEvent {
  readonly type: "client-return";
  readonly at: number;
  readonly operation: number;
  readonly client: TraceNodeId;
  readonly outcome: ClientOutcome;
  /** The value that was read, if any. */
  readonly value?: JsonValue;
  /** The replica that responded. */
  readonly replica?: TraceNodeId;
  /** What was wrong with the response, or why there was none. */
  readonly detail?: string;
}

/** A link that is cut in one direction. */
export interface CutLink {
  readonly from: TraceNodeId;
  readonly to: TraceNodeId;
}

/** The network is cut, replacing any earlier cut. */
export interface PartitionEvent {
  readonly type: "partition";
  readonly at: number;
  /** Replicas reach only those of their own group. Every replica is in one group. */
  readonly groups: readonly (readonly TraceNodeId[])[];
  /** Further links that are cut in one direction only. */
  readonly oneWay?: readonly CutLink[];
}

/** All links work again. */
export interface HealEvent {
  readonly type: "heal";
  readonly at: number;
}
