// The encoding of the peer messages that aren't Raft's, without `from` and `to`. Layout:
// docs/internals/peer-protocol.md.
import { type ByteReader, type ByteWriter, unreachable } from "../../../base/index.ts";
import type { Message, NodeId } from "../../../raft/index.ts";
import {
  type LeaseAnswer,
  type LeaseRequest,
  type PeerMessage,
  REFUSALS_BY_LEADER,
  type RefusedBy,
  type StoreChunk,
  type StoreChunkResponse,
} from "../../replica/index.ts";

export type ReplicaMessage = Exclude<PeerMessage, Message>;

/** The numbers of these messages, 64 to 127. A number is never reused. */
export const REPLICA_MESSAGE_NUMBERS = {
  ProposalsForwarded: 64,
  ProposalsRefused: 65,
  LeasesAsked: 66,
  LeasesAnswered: 67,
  StoreChunk: 68,
  StoreChunkResponse: 69,
  ClockReported: 70,
  ClocksSampled: 71,
} as const satisfies Readonly<Record<ReplicaMessage["type"], number>>;

const LEASE_ACTIONS = ["keep-alive", "time-to-live"] as const satisfies readonly LeaseRequest["action"][];
const STREAM_STATES = ["receiving", "durable", "failed"] as const satisfies readonly StoreChunkResponse["state"][];

/** Writes the fields that follow the type. */
export function writeReplicaMessage(writer: ByteWriter, message: ReplicaMessage): void {
  switch (message.type) {
    case "ProposalsForwarded":
      writer.float64(message.term);
      writer.float64(message.incarnation);
      writer.float64(message.batch);
      writer.count(message.proposals.length);
      for (const proposal of message.proposals) writer.sharedBytes(proposal);
      return;
    case "ProposalsRefused":
      writer.float64(message.term);
      writer.float64(message.incarnation);
      writer.float64(message.batch);
      writer.count(message.refusals.length);
      for (const { id, reason } of message.refusals) {
        writer.float64(id);
        writer.text(reason);
      }
      return;
    case "LeasesAsked":
      writer.float64(message.incarnation);
      writer.count(message.requests.length);
      for (const request of message.requests) writeLeaseRequest(writer, request);
      return;
    case "LeasesAnswered":
      writer.float64(message.incarnation);
      writer.count(message.answers.length);
      for (const answer of message.answers) writeLeaseAnswer(writer, answer);
      return;
    case "StoreChunk":
      return writeStoreChunk(writer, message);
    case "StoreChunkResponse":
      writer.float64(message.term);
      writer.float64(message.stream);
      writer.float64(message.nextSequence);
      return writer.uint8(STREAM_STATES.indexOf(message.state));
    case "ClockReported":
      writer.float64(message.term);
      return writer.float64(message.timeMs);
    case "ClocksSampled":
      writer.float64(message.term);
      writer.float64(message.timeMs);
      writer.float64(message.wallMs);
      return writer.boolean(message.isSynchronized);
    default:
      return unreachable(message);
  }
}

/** Reads the fields that follow the type. If `reader.wrong` is set afterwards, discard the message. */
export function readReplicaMessage(
  reader: ByteReader,
  type: ReplicaMessage["type"],
  envelope: { readonly from: NodeId; readonly to: NodeId },
): ReplicaMessage {
  switch (type) {
    case "ProposalsForwarded": {
      const header = { term: reader.integer(), incarnation: reader.integer(), batch: reader.integer() };
      return { type, ...envelope, ...header, proposals: reader.list(() => reader.bytes()) };
    }
    case "ProposalsRefused": {
      const header = { term: reader.integer(), incarnation: reader.integer(), batch: reader.integer() };
      const refusals = reader.list(() => ({ id: reader.integer(), reason: readReason(reader) }));
      return { type, ...envelope, ...header, refusals };
    }
    case "LeasesAsked": {
      const incarnation = reader.integer();
      return {
        type,
        ...envelope,
        incarnation,
        requests: reader.list(() => readLeaseRequest(reader)),
      };
    }
    case "LeasesAnswered": {
      const incarnation = reader.integer();
      return {
        type,
        ...envelope,
        incarnation,
        answers: reader.list(() => readLeaseAnswer(reader)),
      };
    }
    case "StoreChunk":
      return { type, ...envelope, ...readStoreChunk(reader) };
    case "StoreChunkResponse": {
      const header = { term: reader.integer(), stream: reader.integer(), nextSequence: reader.integer() };
      return { type, ...envelope, ...header, state: reader.oneOf(STREAM_STATES) };
    }
    case "ClockReported":
      return { type, ...envelope, term: reader.integer(), timeMs: reader.integer() };
    case "ClocksSampled": {
      const times = { term: reader.integer(), timeMs: reader.integer(), wallMs: reader.integer() };
      return { type, ...envelope, ...times, isSynchronized: reader.boolean() };
    }
    default:
      return unreachable(type);
  }
}

/**
 * Reasons are sent as text, so that two versions with different lists of reasons understand each other or fail clearly.
 */
function readReason(reader: ByteReader): RefusedBy {
  const text = reader.text();
  const reason = REFUSALS_BY_LEADER.find((known) => known === text);
  if (reason === undefined) reader.fail("unknown reason for a rejected proposal");
  return reason ?? "not-leader";
}

function writeLeaseRequest(writer: ByteWriter, { id, action, lease }: LeaseRequest): void {
  writer.float64(id);
  writer.uint8(LEASE_ACTIONS.indexOf(action));
  writer.int64(lease);
}

function readLeaseRequest(reader: ByteReader): LeaseRequest {
  return { id: reader.integer(), action: reader.oneOf(LEASE_ACTIONS), lease: reader.int64() };
}

function writeLeaseAnswer(writer: ByteWriter, { id, time }: LeaseAnswer): void {
  writer.float64(id);
  writer.boolean(time !== undefined);
  if (time === undefined) return;
  writer.int64(time.id);
  writer.float64(time.remainingSeconds);
  writer.float64(time.grantedSeconds);
}

function readLeaseAnswer(reader: ByteReader): LeaseAnswer {
  const id = reader.integer();
  if (!reader.boolean()) return { id, time: undefined };
  return { id, time: { id: reader.int64(), remainingSeconds: reader.finite(), grantedSeconds: reader.finite() } };
}

function writeStoreChunk(writer: ByteWriter, message: StoreChunk): void {
  writer.float64(message.term);
  writer.float64(message.stream);
  writer.float64(message.sequence);
  writer.float64(message.appliedIndex);
  writer.boolean(message.isLast);
  writer.sharedBytes(message.chunk);
}

function readStoreChunk(reader: ByteReader): Omit<StoreChunk, "type" | "from" | "to"> {
  const header = { term: reader.integer(), stream: reader.integer(), sequence: reader.integer() };
  const appliedIndex = reader.integer();
  const isLast = reader.boolean();
  return { ...header, appliedIndex, isLast, chunk: reader.bytes() };
}
