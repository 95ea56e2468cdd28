// The encoding of peer messages: one byte for the type, then the fields. The version is negotiated in the handshake
// (hello.ts).
import { ByteReader, type ByteWriter } from "../../../base/index.ts";
import type { Message, NodeId } from "../../../raft/index.ts";
import type { PeerMessage } from "../../replica/index.ts";
import { RAFT_MESSAGE_NUMBERS, readRaftMessage, writeRaftMessage } from "./raft-codec.ts";
import {
  REPLICA_MESSAGE_NUMBERS,
  type ReplicaMessage,
  readReplicaMessage,
  writeReplicaMessage,
} from "./replica-codec.ts";

const RAFT_TYPES = typesByNumber<Message["type"]>(RAFT_MESSAGE_NUMBERS);
const REPLICA_TYPES = typesByNumber<ReplicaMessage["type"]>(REPLICA_MESSAGE_NUMBERS);

/** Appends a message to `writer`. Large commands and chunks are referenced, not copied. */
export function encodeMessage(writer: ByteWriter, message: PeerMessage): void {
  if (isReplicaMessage(message)) {
    writer.uint8(REPLICA_MESSAGE_NUMBERS[message.type]);
    writeReplicaMessage(writer, message);
  } else {
    writer.uint8(RAFT_MESSAGE_NUMBERS[message.type]);
    writeRaftMessage(writer, message);
  }
}

/**
 * Decodes a message, or describes why it is invalid; never throws. Its commands and chunks are views of `bytes`, which
 * must not be modified afterwards.
 */
export function decodeMessage(
  bytes: Uint8Array,
  envelope: { readonly from: NodeId; readonly to: NodeId },
): { readonly message: PeerMessage } | { readonly wrong: string } {
  const reader = new ByteReader(bytes, "uint32");
  const number = reader.uint8();
  const message = readMessage(reader, number, envelope);
  if (message === undefined) return { wrong: `unknown message type ${number}` };
  if (reader.remainingBytes > 0) reader.fail("unexpected trailing bytes");
  return reader.wrong === undefined ? { message } : { wrong: `message of type ${number}: ${reader.wrong}` };
}

function readMessage(
  reader: ByteReader,
  number: number,
  envelope: { readonly from: NodeId; readonly to: NodeId },
): PeerMessage | undefined {
  const raftType = RAFT_TYPES.get(number);
  if (raftType !== undefined) return readRaftMessage(reader, raftType, envelope);
  const replicaType = REPLICA_TYPES.get(number);
  return replicaType === undefined ? undefined : readReplicaMessage(reader, replicaType, envelope);
}

function isReplicaMessage(message: PeerMessage): message is ReplicaMessage {
  return Object.hasOwn(REPLICA_MESSAGE_NUMBERS, message.type);
}

function typesByNumber<Type extends string>(numbers: Readonly<Record<Type, number>>): ReadonlyMap<number, Type> {
  const types: Type[] = [];
  for (const type in numbers) types.push(type);
  return new Map(types.map((type) => [numbers[type], type]));
}
