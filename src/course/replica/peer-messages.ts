// The JSON encoding of messages between replicas: Raft's messages, and the record of answered commands.
import { crc32 } from "node:zlib";
import type { JsonValue } from "../../lab/trace/index.ts";
import type { Entry, Message } from "../../raft/index.ts";
import { type CourseAddress, isAddress, type JsonObject } from "../protocol.ts";
import type { AnsweredReport } from "./answers.ts";
import { type CommandFields, decodeCommand, encodeCommand, fieldsOfCommand } from "./store.ts";

/** A datagram to send: the course's envelope and whatever belongs to its type. */
export type Outgoing = JsonObject & { src: CourseAddress; dst: CourseAddress; leader: CourseAddress; type: string };

/** The times at which the replicas' processes started, in ms (peers.ts). */
export type StartTimes = Readonly<Record<CourseAddress, number>>;

/** A Raft message, together with the sender's record of answered commands (answers.ts). */
export interface CoursePeerMessage {
  readonly from: CourseAddress;
  readonly answered: AnsweredReport;
  /** The sender's clock in ms, from which the receiver learns the delay (round-trip.ts). Older releases omit it. */
  readonly clock?: number | undefined;
  /** Includes the sender's own start time. Older releases omit it. */
  readonly started?: StartTimes | undefined;
  /** Undefined in a notice, which carries only the record of answered commands. */
  readonly raft: Message | undefined;
}

/** The type of datagrams that only report answered commands. */
const NOTICE = "Answered";

/** Encodes a message as a datagram. The course's protocol requires every datagram to name the presumed `leader`. */
export function encodePeerMessage(
  { from, answered, clock, started, raft }: CoursePeerMessage,
  { to, leader }: { to: CourseAddress; leader: CourseAddress },
): Outgoing {
  const message = {
    ...encodeFields(raft),
    answered: [answered.term, answered.through, ...answered.doubtful],
    ...(clock !== undefined && { clock }),
    ...(started !== undefined && { started }),
    src: from,
    dst: to,
    leader,
    type: raft === undefined ? NOTICE : raft.type,
  };
  return { ...message, sum: checksum(message) };
}

/** Encodes the fields of a Raft message, except those that the datagram already has as `src`, `dst` and `type`. */
function encodeFields(raft: Message | undefined): JsonObject {
  if (raft === undefined) return {};
  const { from: _from, to: _to, type: _type, ...fields } = raft;
  const encoded: object = "entries" in fields ? { ...fields, entries: fields.entries.map(encodeEntry) } : fields;
  return encoded as JsonObject;
}

/** Decodes another replica's datagram. Returns undefined if it isn't a peer message, or is corrupt. */
export function decodePeerMessage(datagram: JsonObject): CoursePeerMessage | undefined {
  const { sum, ...message } = datagram;
  const { src: from, dst: to, type, clock, started } = message;
  const answered = decodeReport(message.answered);
  if (sum !== checksum(message) || !isAddress(from) || !isAddress(to) || answered === undefined) return undefined;
  const common = {
    from,
    answered,
    ...(typeof clock === "number" && { clock }),
    ...(isStartTimes(started) && { started }),
  };
  if (type === NOTICE) return { ...common, raft: undefined };
  const fields = fieldsOf.get(String(type));
  if (fields === undefined) return undefined;
  const decoded: Record<string, unknown> = {};
  for (const [name, decode] of fields) {
    const value = decode(message[name]);
    if (value === undefined) return undefined;
    decoded[name] = value;
  }
  return { ...common, raft: { type, from, to, ...decoded } as Message };
}

function isStartTimes(value: unknown): value is StartTimes {
  return typeof value === "object" && value !== null && Object.values(value).every(isCount);
}

/** Decodes [term, through, ...doubtful]: all commands up to index `through` are answered, except perhaps `doubtful`. */
function decodeReport(value: unknown): AnsweredReport | undefined {
  if (!Array.isArray(value)) return undefined;
  const [term, through, ...doubtful] = value;
  return isCount(term) && isCount(through) && doubtful.every(isCount) ? { term, through, doubtful } : undefined;
}

/** Encodes a put as [index, term, [client, MID, key, value]], a get without the value, and a no-op as [index, term]. */
export function encodeEntry(entry: Entry): JsonValue {
  const { index, term } = entry;
  if (entry.type !== "command") return [index, term];
  return [index, term, fieldsOfCommand(decodeCommand(entry.command))];
}

/** The inverse of encodeEntry; undefined for anything else. */
export function decodeEntry(encoded: unknown): Entry | undefined {
  if (!Array.isArray(encoded)) return undefined;
  const [index, term, fields] = encoded;
  if (!isCount(index) || !isCount(term)) return undefined;
  if (fields === undefined) return { index, term, type: "no-op" };
  if (!isCommandFields(fields)) return undefined;
  const [client, MID, key, value] = fields;
  return { index, term, type: "command", command: encodeCommand({ client, MID, key, value }) };
}

function isCommandFields(value: unknown): value is CommandFields {
  return Array.isArray(value) && [3, 4].includes(value.length) && value.every((field) => typeof field === "string");
}

/**
 * Computes an end-to-end checksum. UDP's checksum doesn't cover corruption in the simulator that relays the datagram,
 * and a replica would otherwise trust a corrupt vote or acknowledgement.
 */
function checksum(message: JsonObject): number {
  return crc32(JSON.stringify(message));
}

/** Returns the decoded value of a field, or undefined if the value is invalid. */
type Decoder = (value: unknown) => unknown;

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

const count: Decoder = (value) => (isCount(value) ? value : undefined);
const time: Decoder = (value) => (Number.isFinite(value) ? value : undefined);
const flag: Decoder = (value) => (typeof value === "boolean" ? value : undefined);
const text: Decoder = (value) => (typeof value === "string" ? value : undefined);
const entries: Decoder = (value) => {
  if (!Array.isArray(value)) return undefined;
  const decoded = value.map(decodeEntry);
  return decoded.includes(undefined) ? undefined : decoded;
};

const vote = { term: count, lastLogIndex: count, lastLogTerm: count };
/** The fields that a follower echoes, to prove that it still follows the leader. */
const proof = { term: count, sentAt: time, round: count };

/**
 * Which fields each type of message has, and how each is read. The log is never compacted, so there are no snapshots.
 */
const decoders: { readonly [type in Message["type"]]?: Readonly<Record<string, Decoder>> } = {
  PreVote: vote,
  PreVoteResponse: { term: count, voteGranted: flag },
  RequestVote: { ...vote, leadershipTransfer: flag },
  RequestVoteResponse: { term: count, voteGranted: flag },
  AppendEntries: { ...proof, prevLogIndex: count, prevLogTerm: count, entries, leaderCommit: count, replyWanted: flag },
  AppendEntriesResponse: { ...proof, success: flag, matchIndex: count, conflictIndex: count, conflictTerm: count },
  ReadIndexRequest: { term: count, context: text },
  ReadIndexResponse: { term: count, context: text, readIndex: count },
};
/** `decoders` as a map from each message type to its [field name, decoder] pairs. */
const fieldsOf = new Map(Object.entries(decoders).map(([type, fields]) => [type, Object.entries(fields)]));
