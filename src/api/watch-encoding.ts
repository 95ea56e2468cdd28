// Encodes events for watchers. Many watchers receive the same events, so what their messages share is encoded once.
import { MessageWriter } from "../base/index.ts";
import { PREFIX_BYTES, prefixOf, writePrefix } from "../http2/index.ts";
import { Pace, type Steps, type WatchEvent } from "../mvcc/index.ts";
import type { HeaderNumbers } from "./headers.ts";
import { lengthOfHeader, lengthOfKeyValue, nestedLength, writeHeader, writeKeyValue } from "./kv-encoding.ts";

/** The cost of encoding an event, in the units of Pace. */
const EVENT_COST = 15;

/** A client's id of a watcher, and its field in a message: a bigint is slow to encode. */
export interface WatchId {
  readonly value: bigint;
  readonly field: readonly number[];
}

export interface EventsMessage {
  readonly header: HeaderNumbers;
  readonly watchId: WatchId;
  readonly fragment: boolean;
  readonly events: readonly WatchEvent[];
}

/** What the messages of watchers with the same events share: everything except the watcher's id, which is in the middle. */
interface Shared {
  readonly header: HeaderNumbers;
  readonly fragment: boolean;
  /** Begins with room for gRPC's prefix, which `encodeEvents` fills in for each message. */
  readonly before: Uint8Array;
  readonly after: Uint8Array;
}

const sharedByEvents = new WeakMap<readonly WatchEvent[], Shared>();
const encodedEvents = new WeakMap<WatchEvent, Uint8Array>();

export function watchIdOf(value: bigint): WatchId {
  const writer = new MessageWriter(new Uint8Array(MessageWriter.int64Length(value)));
  writer.int64(2, value);
  return { value, field: [...writer.finish()] };
}

/** etcdserverpb.WatchResponse messages with events, each with gRPC's prefix. */
export function encodeEvents(messages: readonly EventsMessage[]): Uint8Array {
  const parts = messages.map(sharedOf);
  let length = 0;
  for (const { before, after } of parts) length += before.length + after.length;
  for (const { watchId } of messages) length += watchId.field.length;
  const bytes = Buffer.allocUnsafe(length);
  let end = 0;
  for (let at = 0; at < messages.length; at++) {
    const { before, after } = parts[at] as Shared;
    const begin = end;
    bytes.set(before, begin);
    end += before.length;
    for (const byte of (messages[at] as EventsMessage).watchId.field) bytes[end++] = byte;
    bytes.set(after, end);
    end += after.length;
    writePrefix(bytes, begin, end - begin - PREFIX_BYTES);
  }
  return bytes;
}

/** Encodes events in steps, so that `encodeEvents` only has to join them. A revision may have any number of events. */
export function* encodeAhead(told: Iterable<{ readonly events: readonly WatchEvent[] }>): Steps<void> {
  const pace = new Pace();
  for (const { events } of told) {
    for (const event of events) {
      const { length } = encodedEvent(event);
      if (pace.spend(EVENT_COST + length / 1000)) yield;
    }
  }
}

function sharedOf(message: EventsMessage): Shared {
  const { header, fragment, events } = message;
  const known = sharedByEvents.get(events);
  if (known !== undefined && known.fragment === fragment && isSameHeader(known.header, header)) return known;
  const shared = { header, fragment, before: encodedHeader(header), after: encodedRest(message) };
  sharedByEvents.set(events, shared);
  return shared;
}

function isSameHeader(a: HeaderNumbers, b: HeaderNumbers): boolean {
  const isSame = a.revision === b.revision && a.raftTerm === b.raftTerm;
  return a === b || (isSame && a.memberId === b.memberId && a.clusterId === b.clusterId);
}

function encodedHeader(header: HeaderNumbers): Uint8Array {
  const length = lengthOfHeader(header);
  const writer = new MessageWriter(Buffer.allocUnsafe(PREFIX_BYTES + nestedLength(length)));
  writer.fields(prefixOf({ length: 0 }));
  writer.message(1, length);
  writeHeader(writer, header);
  return writer.finish();
}

function encodedRest({ fragment, events }: EventsMessage): Uint8Array {
  const eventBytes = events.reduce((sum, event) => sum + nestedLength(encodedEvent(event).length), 0);
  const writer = new MessageWriter(Buffer.allocUnsafe((fragment ? 2 : 0) + eventBytes));
  if (fragment) writer.number(7, 1);
  for (const event of events) writer.bytes(11, encodedEvent(event));
  return writer.finish();
}

/** mvccpb.Event. */
function encodedEvent(event: WatchEvent): Uint8Array {
  const known = encodedEvents.get(event);
  if (known !== undefined) return known;
  const { type, kv, prevKv } = event;
  const kvBytes = lengthOfKeyValue(kv);
  const prevBytes = prevKv === undefined ? 0 : lengthOfKeyValue(prevKv);
  const length =
    (type === "delete" ? 2 : 0) + nestedLength(kvBytes) + (prevKv === undefined ? 0 : nestedLength(prevBytes));
  const writer = new MessageWriter(Buffer.allocUnsafe(length));
  if (type === "delete") writer.number(1, 1);
  writer.message(2, kvBytes);
  writeKeyValue(writer, kv);
  if (prevKv !== undefined) {
    writer.message(3, prevBytes);
    writeKeyValue(writer, prevKv);
  }
  const encoded = writer.finish();
  encodedEvents.set(event, encoded);
  return encoded;
}
