// The requests and responses of watchers, as data.
import { textOf } from "./bytes.ts";
import { inRange, type KeyRange } from "./key-index.ts";
import type { KeyValue } from "./key-value.ts";
import type { KeyEvent, Refused } from "./requests.ts";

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

export interface WatchEvent extends KeyEvent {
  /** The version before, if it was requested, exists and isn't compacted. */
  readonly prevKv?: KeyValue;
}

/** "compacted": the watcher has ended, because what it needs next is gone. "progress": everything up to `revision` was delivered. */
export type WatchResponse =
  | {
      readonly type: "events";
      readonly watchId: number;
      /** The revision of the events. */
      readonly revision: number;
      /** The store's revision when they were read, for the header. */
      readonly storeRevision: number;
      readonly events: readonly WatchEvent[];
      /** More events of the same revision follow. */
      readonly fragment: boolean;
    }
  | { readonly type: "compacted"; readonly watchId: number; readonly compactRevision: number }
  | { readonly type: "progress"; readonly watchId: number; readonly revision: number };

/** Events of one revision, or of several consecutive ones. */
export type EventsResponse = Extract<WatchResponse, { readonly type: "events" }>;

/** What a watcher wants. */
export interface Wishes {
  readonly range: KeyRange;
  readonly request: WatchRequest;
}

/** The events that a watcher wants. */
export function wantedOf({ range, request }: Wishes, events: readonly KeyEvent[]): readonly KeyEvent[] {
  return events.filter(({ type, kv }) => wantsType(request, type) && inRange(range, textOf(kv.key)));
}

export function wantsType({ noPut, noDelete }: WatchRequest, type: KeyEvent["type"]): boolean {
  return (type === "put" ? noPut : noDelete) !== true;
}

const EVENT_OVERHEAD_BYTES = 64;

/** The estimated size of a response, in memory and in a message. */
export function watchResponseBytes(response: WatchResponse): number {
  let bytes = 0;
  if (response.type === "events") for (const event of response.events) bytes += watchEventBytes(event);
  return bytes;
}

function watchEventBytes({ kv, prevKv }: WatchEvent): number {
  return kv.key.length + kv.value.length + (prevKv?.value.length ?? 0) + EVENT_OVERHEAD_BYTES;
}

/** Splits a response into fragments of about `bytesMax`, with at least one event each, for clients that allow it. */
export function fragmentResponse(response: EventsResponse, bytesMax: number): readonly EventsResponse[] {
  const pieces: WatchEvent[][] = [];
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
  return pieces.map((events, at) => ({ ...response, events, fragment: at < pieces.length - 1 }));
}
