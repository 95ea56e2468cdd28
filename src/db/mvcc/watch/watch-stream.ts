// One client's watchers and their queue of responses. watchable-store.ts fills the queue.
//
// A "synced" watcher receives events as they happen. An "unsynced" watcher is behind, and catches up from the history.
import { type KeyInterval, keyInterval } from "../key-index.ts";
import {
  type EventsEncoder,
  type EventsResponse,
  type WatchCreated,
  type WatchRequest,
  type WatchResponse,
  watchResponseBytes,
} from "./watch.ts";

/** The id of a progress response for all watchers of a stream. */
export const ALL_WATCHERS = -1;

/** One watch of a stream, and its position in the history. */
export interface Watcher {
  readonly id: number;
  readonly stream: WatchStream;
  readonly range: KeyInterval;
  readonly request: WatchRequest;
  /** The first revision that the watcher may still need. All its events below this revision have been queued. */
  next: number;
}

/** The memory that a client's call may use for work that can wait. */
export interface StreamMemory {
  /** The limit of the events that one stream holds. A watcher is cancelled if one revision exceeds it. */
  readonly revisionBytesMax: number;
  /** Extends the call's reservation to `bytes`. Returns false if there is no room now. */
  reserve(bytes: number): boolean;
  /** Frees all of the reservation but `bytes`. */
  shrinkTo(bytes: number): void;
}

/** A watcher that found no memory for a revision. */
interface Shortage {
  readonly watcher: Watcher;
  readonly revision: number;
  readonly bytes: number;
  /** Whether the bytes are reserved now. They stay so until the watcher has the revision. */
  isMet: boolean;
}

/** A revision's size is known only when all of it was read, so a stream asks for more than it has needed so far. */
const GROWTH_FACTOR = 4;

export interface StreamOptions {
  /**
   * Called when the queue was empty and gets its first response, or when `wantedBytes` is set. It is called during the
   * change, so it must not call the store.
   */
  readonly onResponses?: () => void;
  /** Encodes the events of a very large revision early, so that they take little memory. See gathered-events.ts. */
  readonly encode?: EventsEncoder;
  /** Counts the events from when they are read until `sent`. Default: no limit. */
  readonly memory?: StreamMemory | undefined;
}

/** What a stream needs of WatchableStore. */
interface Watchable {
  readonly store: { readonly revision: number; readonly compactRevision: number };
  add(watcher: Watcher): void;
  remove(watcher: Watcher): void;
  isSynced(watcher: Watcher): boolean;
  /** Schedules the catch-up of unsynced watchers, which may have been waiting for space in this stream's queue. */
  checkUnsynced(): void;
  leavePass(watcher: Watcher): void;
  rewind(watcher: Watcher, revision: number): void;
  countTaken(events: number): void;
  forget(stream: WatchStream): void;
}

/** The watchers of one client stream, with one queue of responses for all of them. */
export class WatchStream {
  readonly encode: EventsEncoder | undefined;
  private readonly watchable: Watchable;
  private readonly bytesMax: number;
  private readonly onResponses: (() => void) | undefined;
  private readonly _watchers = new Map<number, Watcher>();
  private queue: WatchResponse[] = [];
  private queuedBytes = 0;
  /** The bytes of the last `take`, until `sent`. */
  private takenBytes = 0;
  private readonly memory: StreamMemory | undefined;
  private shortage: Shortage | undefined;
  /** "dropped" means paused, after the events were given up. */
  private client: "reading" | "paused" | "dropped" = "reading";
  private nextId = 0;
  /** The bytes of revisions that are partly read (gathered-events.ts). */
  gatheredBytes = 0;

  constructor(
    watchable: Watchable,
    { bytesMax, onResponses, encode, memory }: StreamOptions & { readonly bytesMax: number },
  ) {
    this.encode = encode;
    this.memory = memory;
    this.watchable = watchable;
    this.bytesMax = bytesMax;
    this.onResponses = onResponses;
  }

  get watchers(): number {
    return this._watchers.size;
  }

  get pendingEvents(): number {
    let pending = 0;
    for (const response of this.queue) {
      if (response.type !== "events") continue;
      pending += response.events.length;
      // `rest` holds further events of a very large revision, in encoded batches.
      if (response.rest !== undefined) for (const { count } of response.rest) pending += count;
    }
    return pending;
  }

  get hasResponses(): boolean {
    return this.queue.length > 0;
  }

  /** Whether the queue is below its size limit and doesn't wait for memory, and so accepts more events. */
  get writable(): boolean {
    return this.queuedBytes < this.bytesMax && !this.lacksMemory;
  }

  get lacksMemory(): boolean {
    return this.wantedBytes > 0 || this.client === "dropped";
  }

  /** Whether it is the client's fault that the stream accepts no events. */
  get isStalled(): boolean {
    return this.queuedBytes >= this.bytesMax || (!this.writable && this.client !== "reading");
  }

  /** Reports whether the owner is waiting for the client to read. */
  setPaused(isPaused: boolean): void {
    const wasDropped = this.client === "dropped";
    this.client = isPaused ? "paused" : "reading";
    if (wasDropped) this.watchable.checkUnsynced();
  }

  /**
   * Frees all events while the client is paused, including `unsent` from the last `take`. The watchers read them from the
   * history when it continues. Returns false, and keeps the events, if a compaction has made that impossible.
   */
  dropEvents(unsent: readonly WatchResponse[]): boolean {
    const dropped = [...unsent, ...this.queue];
    const { compactRevision } = this.watchable.store;
    if (dropped.some((response) => response.type === "events" && firstRevisionOf(response) <= compactRevision)) {
      this.freeUnusedMemory();
      return false;
    }
    this.client = "dropped";
    // A progress notification would overtake the events.
    this.queue = dropped.filter(({ type }) => type === "compacted");
    this.queuedBytes = 0;
    this.shortage = undefined;
    for (const response of dropped) {
      const watcher = this._watchers.get(response.watchId);
      if (response.type === "events" && watcher !== undefined)
        this.watchable.rewind(watcher, firstRevisionOf(response));
    }
    for (const watcher of this._watchers.values()) this.watchable.leavePass(watcher);
    this.sent();
    return true;
  }

  /** If this isn't 0, the owner must send all responses, reserve this much memory, and call `resume`. */
  get wantedBytes(): number {
    return this.shortage?.isMet === false ? this.shortage.bytes : 0;
  }

  get revisionBytesMax(): number {
    return this.memory?.revisionBytesMax ?? Number.POSITIVE_INFINITY;
  }

  /** Reserves memory for `bytes` more of events. Returns false if there is no room. */
  reserve(bytes: number): boolean {
    const total = this.heldBytes + bytes;
    return this.memory === undefined || (total <= this.memory.revisionBytesMax && this.memory.reserve(total));
  }

  /**
   * Accepts no more events until there is memory for the watcher's next revision, which has at least `bytes`. While
   * other watchers of the stream are gathering, they continue instead, and this one tries again in a later pass.
   */
  waitForMemory(watcher: Watcher, { revision, bytes }: Pick<Shortage, "revision" | "bytes">): void {
    if (this.gatheredBytes > 0) return;
    this.shortage = { watcher, revision, bytes: Math.min(GROWTH_FACTOR * bytes, this.revisionBytesMax), isMet: false };
    this.freeUnusedMemory();
    this.onResponses?.();
  }

  /** Continues after `wantedBytes` were reserved. */
  resume(): void {
    if (this.shortage !== undefined) this.shortage.isMet = true;
    this.freeUnusedMemory();
    this.watchable.checkUnsynced();
  }

  /** Reports that the responses of the last `take` have been passed on. */
  sent(): void {
    this.takenBytes = 0;
    this.freeUnusedMemory();
  }

  freeUnusedMemory(): void {
    const { shortage } = this;
    const isAwaited =
      shortage?.isMet === true && shortage.watcher.next <= shortage.revision && this._watchers.has(shortage.watcher.id);
    this.memory?.shrinkTo(Math.max(this.heldBytes, isAwaited ? shortage.bytes : 0));
  }

  private get heldBytes(): number {
    return this.queuedBytes + this.takenBytes + this.gatheredBytes;
  }

  /** Creates a watcher, and returns its id with the current revision, or the reason why the request is invalid. */
  watch(request: WatchRequest): WatchCreated {
    const { startRevision = 0, watchId } = request;
    const { revision } = this.watchable.store;
    // As in etcd, an empty key means the smallest key, "\0".
    const key = request.key.length === 0 ? new Uint8Array(1) : request.key;
    const range = keyInterval(key, request.rangeEnd);
    if (range.to !== undefined && range.from >= range.to) return { refused: "empty-range" };
    if (watchId !== undefined && this._watchers.has(watchId)) return { refused: "duplicate-watch-id" };
    // A negative revision precedes all history. A positive one that was compacted is reported later, through `end`.
    if (startRevision < 0) return { refused: "compacted" };
    const id = watchId ?? this.allocateId();
    const watcher: Watcher = {
      id,
      stream: this,
      range,
      request,
      next: startRevision > 0 ? startRevision : revision + 1,
    };
    this._watchers.set(id, watcher);
    this.watchable.add(watcher);
    if (watcher.next <= revision) this.queue = this.queue.filter((response) => !isProgressOfAll(response));
    return { watchId: id, revision };
  }

  /** Removes a watcher and its queued responses. Returns false if there is no watcher with this id. */
  cancel(watchId: number): boolean {
    const watcher = this._watchers.get(watchId);
    if (watcher === undefined) return false;
    this.watchable.remove(watcher);
    this._watchers.delete(watchId);
    this.queue = this.queue.filter((response) => response.watchId !== watchId);
    this.queuedBytes = this.queue.reduce((sum, response) => sum + watchResponseBytes(response), 0);
    this.freeUnusedMemory();
    this.watchable.checkUnsynced(); // the stream may be writable again
    return true;
  }

  /** Removes and returns all queued responses. */
  take(): readonly WatchResponse[] {
    const taken = this.queue;
    if (taken.length === 0) return taken;
    this.watchable.countTaken(this.pendingEvents);
    this.queue = [];
    this.takenBytes = this.queuedBytes;
    this.queuedBytes = 0;
    this.watchable.checkUnsynced();
    return taken;
  }

  /**
   * Queues a progress response for one watcher or for all watchers. Returns false, and queues nothing, if there is no
   * such watcher, or if one of the watchers is unsynced or starts at a future revision.
   */
  progress(watchId: number = ALL_WATCHERS): boolean {
    const asked = this.select(watchId);
    const { revision } = this.watchable.store;
    const isUpToDate = (watcher: Watcher): boolean =>
      this.watchable.isSynced(watcher) && (watcher.request.startRevision ?? 0) <= revision;
    if (asked.length === 0 || !asked.every(isUpToDate)) return false;
    this.push({ type: "progress", watchId, revision });
    return true;
  }

  close(): void {
    this.watchable.forget(this);
    for (const watcher of this._watchers.values()) this.watchable.remove(watcher);
    this._watchers.clear();
    this.queue = [];
    this.queuedBytes = 0;
    this.sent();
  }

  /** Queues a response. WatchableStore calls this to deliver events. */
  push(response: WatchResponse, bytes = watchResponseBytes(response)): void {
    this.queue.push(response);
    this.queuedBytes += bytes;
    if (this.queue.length === 1) this.onResponses?.();
  }

  /** Cancels a watcher with a "compacted" response. WatchableStore calls this if its next revision was compacted. */
  end(watchId: number, compactRevision: number, reason?: string): void {
    this._watchers.delete(watchId);
    this.push({ type: "compacted", watchId, compactRevision, ...(reason !== undefined && { reason }) });
  }

  private allocateId(): number {
    while (this._watchers.has(this.nextId)) this.nextId++;
    return this.nextId++;
  }

  private select(watchId: number): readonly Watcher[] {
    if (watchId === ALL_WATCHERS) return [...this._watchers.values()];
    const watcher = this._watchers.get(watchId);
    return watcher === undefined ? [] : [watcher];
  }
}

/** Such a notification must not be sent after a watcher of earlier revisions was created, because it would claim them. */
export function isProgressOfAll({ type, watchId }: WatchResponse): boolean {
  return type === "progress" && watchId === ALL_WATCHERS;
}

function firstRevisionOf({ events, revision }: EventsResponse): number {
  return events[0]?.kv.modRevision ?? revision;
}
