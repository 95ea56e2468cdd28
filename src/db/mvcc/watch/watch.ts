// The requests and responses of watchers, as data.
import type { KeyInterval } from "../key-index.ts";
import type { StoredKeyValue } from "../key-value.ts";
import type { KeyEvent, Refused } from "../requests.ts";

export interface WatchRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  /** The first revision to watch; 0: the next one. */
  readonly startRevision?: number;
  /** Chosen by the client; by the stream if omitted. */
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
  /** The version before, if it was requested, exists and isn't compacted. */
  readonly prevKv?: StoredKeyValue;
}

/** Consecutive events, in the form in which their stream sends them. */
export interface EncodedEvents {
  readonly count: number;
  readonly bytes: Uint8Array;
}

/** Gets the same array for all watchers that want the same events. */
export type EventsEncoder = (events: readonly WatcherEvent[]) => readonly EncodedEvents[];

/**
 * "compacted": the watcher has ended, because what it needs next is gone. "progress": everything up to `revision` was
 * delivered.
 */
export type WatchResponse =
  | {
      readonly type: "events";
      readonly watchId: number;
      /** The revision of the events. */
      readonly revision: number;
      /** The store's revision when they were read, for the header. */
      readonly storeRevision: number;
      readonly events: readonly WatcherEvent[];
      /** The events after `events`, in a long revision. Only on a stream that has an EventsEncoder. */
      readonly rest?: readonly EncodedEvents[];
      /** More events of the same revision follow. */
      readonly fragment: boolean;
    }
  | { readonly type: "compacted"; readonly watchId: number; readonly compactRevision: number }
  | { readonly type: "progress"; readonly watchId: number; readonly revision: number };

/** Events of one revision, or of several consecutive ones. */
export type EventsResponse = Extract<WatchResponse, { readonly type: "events" }>;

/** The keys and types of events that a watcher wants. */
export interface WatchFilter {
  readonly range: KeyInterval;
  readonly request: WatchRequest;
}

export function wantsType({ noPut, noDelete }: WatchRequest, type: KeyEvent["type"]): boolean {
  return (type === "put" ? noPut : noDelete) !== true;
}

const EVENT_OVERHEAD_BYTES = 64;

/** The estimated size of a response, in memory and in a message. */
export function watchResponseBytes(response: WatchResponse): number {
  if (response.type !== "events") return 0;
  let bytes = 0;
  for (const event of response.events) bytes += watchEventBytes(event);
  if (response.rest !== undefined) for (const encoded of response.rest) bytes += encoded.bytes.length;
  return bytes;
}

function watchEventBytes({ kv, prevKv }: WatcherEvent): number {
  return kv.key.length + kv.value.length + (prevKv?.value.length ?? 0) + EVENT_OVERHEAD_BYTES;
}

/**
 * Splits a response into fragments of about `bytesMax`, with at least one event each, for clients that allow it. Each
 * part of `rest` is one.
 */
export function fragmentResponse(
  { rest = [], ...response }: EventsResponse,
  bytesMax: number,
): readonly EventsResponse[] {
  const pieces: WatcherEvent[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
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
