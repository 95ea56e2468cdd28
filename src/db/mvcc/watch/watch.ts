// The requests and responses of watchers, as data.
import type { KeyInterval } from "../key-index.ts";
import type { StoredKeyValue } from "../key-value.ts";
import type { KeyEvent, Refused } from "../requests.ts";

export interface WatchRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  /** The first revision to watch. 0 means the revision after the current one. */
  readonly startRevision?: number;
  /** The id that the client has chosen for the watcher. If omitted, the stream assigns an id. */
  readonly watchId?: number;
  readonly prevKv?: boolean;
  readonly noPut?: boolean;
  readonly noDelete?: boolean;
}

export type WatchCreated =
  | { readonly watchId: number; readonly revision: number }
  | Refused
  | { readonly refused: "duplicate-watch-id" | "empty-range" };

export interface WatcherEvent extends KeyEvent {
  /** The key's previous version, if it was requested, exists and isn't compacted. */
  readonly prevKv?: StoredKeyValue;
}

/** Consecutive events that are already encoded in the stream's wire format. */
export interface EncodedEvents {
  readonly count: number;
  readonly bytes: Uint8Array;
}

/**
 * Encodes events for a stream. Watchers of the same events often pass the same array, so results can be cached by it.
 */
export type EventsEncoder = (events: readonly WatcherEvent[]) => readonly EncodedEvents[];

/**
 * A response on a watch stream. "compacted" means that the watcher was cancelled because its next revision was
 * compacted. "progress" means that all events up to `revision` have been delivered.
 */
export type WatchResponse =
  | {
      readonly type: "events";
      readonly watchId: number;
      /** The revision of the events. */
      readonly revision: number;
      /** The store's revision when the events were read, for the response header. */
      readonly storeRevision: number;
      readonly events: readonly WatcherEvent[];
      /** The remaining events of a very large revision, if the stream has an EventsEncoder (gathered-events.ts). */
      readonly rest?: readonly EncodedEvents[];
      /** Whether more events of the same revision follow in another response. */
      readonly fragment: boolean;
    }
  | {
      readonly type: "compacted";
      readonly watchId: number;
      readonly compactRevision: number;
      /** Set if the revision before `compactRevision` still exists, but cannot be delivered. */
      readonly reason?: string;
    }
  | { readonly type: "progress"; readonly watchId: number; readonly revision: number };

/** Events of one revision, or of several consecutive ones. */
export type EventsResponse = Extract<WatchResponse, { readonly type: "events" }>;

/** The keys and types of events that a watcher wants. */
export interface WatchFilter {
  readonly range: KeyInterval;
  readonly request: WatchRequest;
}

export function wantsType({ noPut, noDelete }: WatchRequest, type: KeyEvent["type"]): boolean {
  return type === "put" ? !noPut : !noDelete;
}

const EVENT_OVERHEAD_BYTES = 64;

/** The estimated size of a response, in memory and in a message. */
export function watchResponseBytes(response: WatchResponse): number {
  if (response.type !== "events") return 0;
  let bytes = watchEventsBytes(response.events);
  if (response.rest !== undefined) for (const encoded of response.rest) bytes += encoded.bytes.length;
  return bytes;
}

export function watchEventsBytes(events: readonly WatcherEvent[]): number {
  let bytes = 0;
  for (const event of events) bytes += watchEventBytes(event);
  return bytes;
}

function watchEventBytes({ kv, prevKv }: WatcherEvent): number {
  return kv.key.length + kv.value.length + (prevKv?.value.length ?? 0) + EVENT_OVERHEAD_BYTES;
}

/**
 * Splits a response into fragments of about `bytesMax`, for clients that accept fragments. Every fragment has at least
 * one event. Each element of `rest` becomes a separate fragment.
 */
export function fragmentResponse(
  { rest = [], ...response }: EventsResponse,
  bytesMax: number,
): readonly EventsResponse[] {
  const pieces: WatcherEvent[][] = [];
  let bytes = Number.POSITIVE_INFINITY; // makes the first event start a new fragment
  for (const event of response.events) {
    const size = watchEventBytes(event);
    if (bytes + size > bytesMax) {
      pieces.push([]);
      bytes = 0;
    }
    pieces.at(-1)?.push(event);
    bytes += size;
  }
  const contents = [...pieces.map((events) => ({ events })), ...rest.map((part) => ({ events: [], rest: [part] }))];
  return contents.map((content, at) => ({ ...response, ...content, fragment: at < contents.length - 1 }));
}
