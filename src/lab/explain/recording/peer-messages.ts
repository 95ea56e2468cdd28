// The messages between the replicas of a course run, with their arrivals and the puts that they carry.
import type { Steps } from "../../../base/index.ts";
import type { JsonValue, SendEvent, TraceEvent } from "../../trace/index.ts";
import { classifyMessage, type MessageFields, type MessageMeaning, messageFieldsOf } from "./message-meaning.ts";
import { type Messages, OUTCOME } from "./messages.ts";
import { courseNameOf, type Operations, type TracedOperation } from "./operations.ts";

export interface RecordedPeerMessage extends Mutable<MessageMeaning> {
  /** The event that sent it. */
  readonly event: number;
  readonly at: number;
  readonly from: string;
  readonly to: string;
  readonly type: string;
  /** Its type and the words in its fields, since some replicas name the method in a field. */
  readonly label: string;
  readonly bytes: number;
  readonly fields: MessageFields;
  /** The event that delivered it, and its time; both are Infinity if none did. */
  readonly arrived: number;
  readonly arrivedAt: number;
  /** The puts whose values appear in it. */
  readonly puts: readonly TracedOperation[];
  /** Whether the message may carry puts that are not in `puts`, because it is encoded or only partly traced. */
  isOpaque: boolean;
  /** For a response, its request, if exactly one matches. */
  request?: RecordedPeerMessage;
}

interface Source {
  readonly messages: Messages;
  readonly operations: Operations;
  readonly replicas: readonly string[];
  event(number: number): TraceEvent;
}

type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

const ENVELOPE = /^(?:src|dst|leader|type|MID)$/;
const WORD = /^(?!FFFF)[a-z_.-]{1,24}$/i;

/** The digits of such a number may equal a numeric value by chance, as in the timestamp "12:30:05.700001". */
const FRACTIONAL_NUMBER = /\b\d+\.0*[1-9]\d*\b/g;

/** A text or a list of numbers of this length may be an encoding of puts, or a chunk of one. */
const ENCODED_LENGTH = 44;

/** No encoding fits a value's 32 random characters into fewer bytes. */
const VALUE_BYTES = 16;
const NAME_OR_UUID = /^(?:[a-z_. -]+|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})$/i;

/** A trace may omit the lists of a longer message. */
const COMPLETE_BYTES = 2000;

/** Collects the peer messages in send order, classified by name. A replica's messages to itself are omitted. */
export function* peerMessagesOf(recording: Source): Steps<readonly RecordedPeerMessage[]> {
  const { messages, operations, replicas } = recording;
  const written = operations.all.filter((each) => courseNameOf(each) === "put");
  const byValue = new Map(written.map((put) => [put.invoked.value, put]));
  // Keyed by send event. A duplicated message has a row for each copy; use the first copy that arrived.
  const found = new Map<number, RecordedPeerMessage>();
  for (let row = 0; row < messages.count; row++) {
    if (row % 256 === 0) yield;
    const event = messages.sent.values[row] ?? 0;
    const send = recording.event(event);
    if (send.type !== "send" || Number.isFinite(found.get(event)?.arrived)) continue;
    const { at, from, to, message: type, body, bytes = 0 } = send;
    if (from === to || !replicas.includes(from) || !replicas.includes(to)) continue;
    const ifDelivered = (column: ArrayLike<number>): number =>
      (messages.outcome.values[row] === OUTCOME.delivered ? column[row] : undefined) ?? Number.POSITIVE_INFINITY;
    const arrival = { arrived: ifDelivered(messages.ended.values), arrivedAt: ifDelivered(messages.endedAt.values) };
    const fields = messageFieldsOf(body);
    const words = [...fields].filter(
      ([name, value]) => !ENVELOPE.test(name) && typeof value === "string" && WORD.test(value),
    );
    const label = [type, ...words.map(([, word]) => word)].join();
    const content = { fields, label, ...payloadOf(send, byValue), ...classifyMessage(send) };
    found.set(event, { event, at, from, to, type, bytes, ...arrival, ...content });
  }
  const peers = [...found.values()];
  if (peers.some(({ puts }) => puts.length > 0)) return peers;
  // No value travels as plain text, so a shorter encoding may be in use.
  const keys = new Set(written.map(({ invoked }) => invoked.key));
  for (const message of peers) {
    const send = recording.event(message.event);
    message.isOpaque ||= send.type !== "send" || send.body === undefined || mayEncodeValue(send.body, keys);
  }
  return peers;
}

/**
 * Whether part of a message could encode a value: a long byte array, or a long string that is not a key, name or ID.
 */
function mayEncodeValue(part: JsonValue | undefined, keys: ReadonlySet<string>): boolean {
  if (typeof part === "string") return part.length > VALUE_BYTES && !keys.has(part) && !NAME_OR_UUID.test(part);
  if (typeof part !== "object" || part === null) return false;
  if (Array.isArray(part) && part.length >= VALUE_BYTES && part.every(Number.isInteger)) return true;
  return Object.entries(part).some(([name, value]) => !ENVELOPE.test(name) && mayEncodeValue(value, keys));
}

/** Whether a message can have brought a put to its receiver. */
export function mayCarry({ puts, isOpaque, kind }: RecordedPeerMessage, put: TracedOperation): boolean {
  return isOpaque || kind === "snapshot" || puts.includes(put);
}

export function isAppend({ kind, isAnswer }: MessageMeaning): boolean {
  return kind === "append" && !isAnswer;
}

export function isVoteRequest({ kind, isAnswer }: MessageMeaning): boolean {
  return kind === "vote" && !isAnswer;
}

/** Fields that may differ between two equivalent messages. */
const INCIDENTAL_FIELD = /^(?:leader|MID|msg_id|in_reply_to)$|term/i;

/** Returns a text that is equal for messages that differ only in their sender, receiver, terms and IDs. */
export function formOf({ fields, from, to }: RecordedPeerMessage): string {
  const significant = [...fields].filter(([name]) => !INCIDENTAL_FIELD.test(name));
  return JSON.stringify(
    significant.map(([name, value]) => [name, value === from || value === to ? value === to : value]),
  );
}

function payloadOf(
  { body, bytes = 0 }: SendEvent,
  byValue: ReadonlyMap<JsonValue | undefined, TracedOperation>,
): Pick<RecordedPeerMessage, "puts" | "isOpaque"> {
  const puts: TracedOperation[] = [];
  const json = JSON.stringify(body ?? null);
  let isOpaque = bytes > 2 * json.length || (bytes > COMPLETE_BYTES && !json.includes('":['));
  const pending = [body];
  while (pending.length > 0) {
    const value = pending.pop();
    if (typeof value === "object" && value !== null) for (const part of Object.values(value)) pending.push(part);
    isOpaque ||= Array.isArray(value) && value.length >= ENCODED_LENGTH && value.every(Number.isInteger);
    const putOfNumber = typeof value === "number" ? byValue.get(value) : undefined;
    if (putOfNumber !== undefined) puts.push(putOfNumber);
    if (typeof value !== "string") continue;
    const words = byValue.has(value) ? [value] : value.replace(FRACTIONAL_NUMBER, "0").split(/[\W_]+/);
    const found = words.flatMap((word) => byValue.get(word) ?? []);
    puts.push(...found);
    const mayBeTruncated = /\w$/.test(value) && !byValue.has(words.at(-1));
    isOpaque ||= (found.length === 0 || mayBeTruncated) && value.length >= ENCODED_LENGTH;
  }
  return { puts, isOpaque };
}
