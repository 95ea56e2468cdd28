// The encoding of watch responses. Many watchers receive the same events, so the bytes that their messages share are
// encoded once.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { MessageWriter, type Steps } from "../../../../base/index.ts";
import { Event_EventType, type EventSchema, type WatchResponseSchema } from "../../../../protocol/etcd/proto/index.ts";
import { messagePrefixOf, PREFIX_BYTES, writePrefix } from "../../../../protocol/http2/index.ts";
import {
  type EncodedEvents,
  type EventsResponse,
  lengthOfKeyValue,
  StepBudget,
  type WatcherEvent,
  writeKeyValue,
} from "../../../mvcc/index.ts";
import { Encoded } from "../../service.ts";
import { type HeaderNumbers, headerMessage } from "../headers.ts";
import { lengthOfHeader, nestedLength, writeHeader } from "../kv/kv-encoding.ts";
import { keyValueMessage } from "../kv/kv-messages.ts";

/** The cost of encoding an event, in the units of StepBudget. */
const EVENT_COST = 15;
/** A chunk of encoded events ends with the event that reaches this size. */
const CHUNK_BYTES = 65_536;
/** A field number in etcdserverpb.WatchResponse. */
const EVENTS_FIELD = 11;

/** The client's id of a watcher, and its encoded field: a bigint is slow to encode. */
export interface WatchId {
  readonly value: bigint;
  readonly field: readonly number[];
}

export interface EventsMessage {
  readonly header: HeaderNumbers;
  readonly watchId: WatchId;
  readonly fragment: boolean;
  readonly events: readonly WatcherEvent[];
}

/** The bytes that watchers with the same events share: everything before and after the watcher's id. */
interface SharedEncoding {
  readonly header: HeaderNumbers;
  readonly fragment: boolean;
  /** Begins with a placeholder for gRPC's prefix, which `encodeEvents` fills in for each message. */
  readonly before: Uint8Array;
  readonly after: Uint8Array;
}

export function watchIdOf(value: bigint): WatchId {
  const writer = new MessageWriter(new Uint8Array(MessageWriter.int64Length(value)));
  writer.int64(2, value);
  return { value, field: [...writer.finish()] };
}

/** One per member. Its caches are keyed by the store's events, and are collected with them. */
export class WatchEncoder {
  private readonly sharedByEvents = new WeakMap<readonly WatcherEvent[], SharedEncoding>();
  private readonly encodedEvents = new WeakMap<WatcherEvent, Uint8Array>();
  private readonly chunksByEvents = new WeakMap<
    readonly WatcherEvent[],
    { readonly chunks: EncodedEvents[]; count: number }
  >();

  /** etcdserverpb.WatchResponse messages with events, each with gRPC's prefix. */
  encodeEvents(messages: readonly EventsMessage[]): Uint8Array {
    const parts = messages.map(this.sharedEncodingOf, this);
    let length = 0;
    for (const { before, after } of parts) length += before.length + after.length;
    for (const { watchId } of messages) length += watchId.field.length;
    const bytes = Buffer.allocUnsafe(length);
    let end = 0;
    for (let at = 0; at < messages.length; at++) {
      const { before, after } = parts[at] as SharedEncoding;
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

  /** Encodes events as parts of an etcdserverpb.WatchResponse. Concurrent calls for the same events share the work. */
  *encodeChunks(events: readonly WatcherEvent[], budget = new StepBudget()): Steps<readonly EncodedEvents[]> {
    const progress = this.chunksByEvents.get(events) ?? { chunks: [], count: 0 };
    this.chunksByEvents.set(events, progress);
    while (progress.count < events.length) {
      const chunk = encodeEventChunk(events, progress.count);
      progress.chunks.push(chunk);
      progress.count += chunk.count;
      if (budget.spend(EVENT_COST * chunk.count + chunk.bytes.length / 1000)) yield;
    }
    return progress.chunks;
  }

  /** An etcdserverpb.WatchResponse for each part of a large revision. They share their chunks with other watchers. */
  *encodeLarge(
    parts: readonly EventsResponse[],
    { header, watchId }: Pick<EventsMessage, "header" | "watchId">,
  ): Steps<readonly Encoded[]> {
    const budget = new StepBudget();
    const messages: Encoded[] = [];
    for (const { fragment, events, rest = [] } of parts) {
      const chunks = [...(yield* this.encodeChunks(events, budget)), ...rest].map(({ bytes }) => bytes);
      const fields = this.encodeEvents([{ header, watchId, fragment, events: [] }]).subarray(PREFIX_BYTES);
      messages.push(Encoded.whole([fields, ...chunks]));
    }
    return messages;
  }

  /** Encodes events in steps, so that `encodeEvents` only has to join them. */
  *encodeAhead(responses: Iterable<{ readonly events: readonly WatcherEvent[] }>): Steps<void> {
    const budget = new StepBudget();
    for (const { events } of responses) {
      for (const event of events) {
        const { length } = this.encodedEvent(event);
        if (budget.spend(EVENT_COST + length / 1000)) yield;
      }
    }
  }

  private sharedEncodingOf(message: EventsMessage): SharedEncoding {
    const { header, fragment, events } = message;
    const cached = this.sharedByEvents.get(events);
    if (cached !== undefined && cached.fragment === fragment && isSameHeader(cached.header, header)) return cached;
    const shared = { header, fragment, before: encodedHeader(header), after: this.encodeFieldsAfterId(message) };
    this.sharedByEvents.set(events, shared);
    return shared;
  }

  private encodeFieldsAfterId({ fragment, events }: EventsMessage): Uint8Array {
    const eventBytes = events.reduce((sum, event) => sum + nestedLength(this.encodedEvent(event).length), 0);
    const writer = new MessageWriter(Buffer.allocUnsafe((fragment ? 2 : 0) + eventBytes));
    if (fragment) writer.number(7, 1);
    for (const event of events) writer.bytes(EVENTS_FIELD, this.encodedEvent(event));
    return writer.finish();
  }

  private encodedEvent(event: WatcherEvent): Uint8Array {
    const cached = this.encodedEvents.get(event);
    if (cached !== undefined) return cached;
    const writer = new MessageWriter(Buffer.allocUnsafe(lengthOfEvent(event)));
    writeEvent(writer, event);
    const encoded = writer.finish();
    this.encodedEvents.set(event, encoded);
    return encoded;
  }
}

function isSameHeader(a: HeaderNumbers, b: HeaderNumbers): boolean {
  const isSame = a.revision === b.revision && a.raftTerm === b.raftTerm;
  return a === b || (isSame && a.memberId === b.memberId && a.clusterId === b.clusterId);
}

function encodedHeader(header: HeaderNumbers): Uint8Array {
  const length = lengthOfHeader(header);
  const writer = new MessageWriter(Buffer.allocUnsafe(PREFIX_BYTES + nestedLength(length)));
  writer.fields(messagePrefixOf({ length: 0 }));
  writer.message(1, length);
  writeHeader(writer, header);
  return writer.finish();
}

/** Encodes about CHUNK_BYTES of events, starting with `all[from]`. */
function encodeEventChunk(all: readonly WatcherEvent[], from: number): EncodedEvents {
  let [to, length] = [from, 0];
  while (to < all.length && length < CHUNK_BYTES) length += nestedLength(lengthOfEvent(all[to++] as WatcherEvent));
  const events = all.slice(from, to);
  const writer = new MessageWriter(Buffer.allocUnsafe(length));
  for (const event of events) {
    writer.message(EVENTS_FIELD, lengthOfEvent(event));
    writeEvent(writer, event);
  }
  return { count: events.length, bytes: writer.finish() };
}

function lengthOfEvent({ type, kv, prevKv }: WatcherEvent): number {
  const prevBytes = prevKv === undefined ? 0 : nestedLength(lengthOfKeyValue(prevKv));
  return (type === "delete" ? 2 : 0) + nestedLength(lengthOfKeyValue(kv)) + prevBytes;
}

/** mvccpb.Event. */
function writeEvent(writer: MessageWriter, { type, kv, prevKv }: WatcherEvent): void {
  if (type === "delete") writer.number(1, 1);
  writer.message(2, lengthOfKeyValue(kv));
  writeKeyValue(writer, kv);
  if (prevKv === undefined) return;
  writer.message(3, lengthOfKeyValue(prevKv));
  writeKeyValue(writer, prevKv);
}

/** The same response as a message object, for the JSON gateway. */
export function eventsMessage({
  header,
  watchId,
  fragment,
  events,
}: EventsMessage): MessageInitShape<typeof WatchResponseSchema> {
  return { header: headerMessage(header), watchId: watchId.value, fragment, events: events.map(eventMessage) };
}

function eventMessage({ type, kv, prevKv }: WatcherEvent): MessageInitShape<typeof EventSchema> {
  return {
    type: type === "put" ? Event_EventType.PUT : Event_EventType.DELETE,
    kv: keyValueMessage(kv),
    ...(prevKv !== undefined && { prevKv: keyValueMessage(prevKv) }),
  };
}
