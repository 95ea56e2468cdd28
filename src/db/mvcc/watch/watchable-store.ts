// A store with watchers. A watcher is a position in the revision history. While it keeps up (synced), it is notified
// immediately; otherwise (unsynced) it reads the history. So a slow watcher misses nothing, and needs no memory for
// events that its client hasn't read.
//
// Watchers 1, 2 and 3 want key "a", and the client of 3 reads slowly:
//
//   revision 7 puts "a"    1 and 2 are notified. The queue of 3 is full: 3 becomes unsynced, at position 7
//   revision 8 puts "a"    1 and 2 are notified
//   3 reads its queue      `syncWatchers` reads revisions 7 and 8 from the history for 3, which is then synced again

import type { Steps } from "../../../base/index.ts";
import type { Applied, Command, KeyEvent } from "../requests.ts";
import type { Revision } from "../revision.ts";
import type { ApplyingOptions, Store } from "../store.ts";
import { EVENTS_MAX } from "../write-txn.ts";
import { GatheredEvents, LONG_REVISION_EVENTS } from "./gathered-events.ts";
import type { RevisionEvents } from "./history.ts";
import { HistoryHold } from "./history-hold.ts";
import { SyncedWatchers } from "./synced-watchers.ts";
import type { WatcherEvent } from "./watch.ts";
import { type StreamOptions, type Watcher, WatchStream } from "./watch-stream.ts";

/**
 * One pass over the history for unsynced watchers. It must end at a revision boundary, so it may span several calls of
 * `syncWatchers`.
 */
interface Pass {
  readonly first: Watcher;
  /** The next change to read. */
  readonly from: Revision;
  /** Only shrinks: a watcher that came later would have missed the beginning of the revision. */
  readonly served: Set<Watcher>;
  /** Those that were served at the beginning. */
  readonly index: SyncedWatchers<Watcher>;
  /** What they want of the revision that is being read. */
  readonly gathered: Map<Watcher, GatheredEvents>;
}

/** Whether LONG_REVISION_EVENTS of a revision were read before this part. */
interface Length {
  readonly isLong: boolean;
}

/** Current counts, for metrics. */
export interface WatchMetrics {
  readonly streams: number;
  readonly watchers: number;
  /** Unsynced watchers. */
  readonly behind: number;
  /** Events in the queues of the streams. */
  readonly pendingEvents: number;
  /** Events that have left those queues, since the start. */
  readonly takenEvents: number;
}

interface WatchLimits {
  /** A stream with this many bytes of queued events receives no more until they are taken. */
  readonly streamBytesMax?: number;
  /** Watchers read a revision with more events from the history. A value above the default has no effect. */
  readonly announcedEventsMax?: number;
}

/** Applies commands and notifies watchers. */
export class WatchableStore {
  private readonly synced = new SyncedWatchers<Watcher>();
  /** In round-robin order. */
  private readonly unsynced = new Set<Watcher>();
  private readonly streams = new Set<WatchStream>();
  private readonly streamBytesMax: number;
  private readonly announcedEventsMax: number;
  private readonly withPrev = new WeakMap<readonly KeyEvent[], readonly WatcherEvent[]>();
  /** A pass that has read only a part of a revision. */
  private begun: Pass | undefined;
  private takenEvents = 0;
  private _store: Store;
  private hold: HistoryHold;
  private behindListener: () => void = () => undefined;

  constructor(store: Store, { streamBytesMax = 4_194_304, announcedEventsMax = EVENTS_MAX }: WatchLimits = {}) {
    this._store = store;
    this.hold = new HistoryHold(store);
    this.streamBytesMax = streamBytesMax;
    this.announcedEventsMax = announcedEventsMax;
  }

  get store(): Store {
    return this._store;
  }

  /** `applying` in one call. */
  apply(command: Command, options?: ApplyingOptions): Applied {
    const { revision } = this._store;
    return this.announce(this._store.apply(command, options), revision);
  }

  /** Applies a command in steps, as Store does. The last step notifies the watchers. */
  *applying(command: Command, options?: ApplyingOptions): Steps<Applied> {
    const { revision } = this._store;
    return this.announce(yield* this._store.applying(command, options), revision);
  }

  private announce(applied: Applied, revisionBefore: number): Applied {
    const { events } = applied;
    if (events.length > 0 && events.length <= this.announcedEventsMax) this.notify(events);
    else if (this._store.revision > revisionBefore) this.deferRevision();
    return applied;
  }

  /** The newest revision is too large to announce. The synced watchers read it later, and compaction waits for them. */
  private deferRevision(): void {
    const watchers = [...this.synced.all()];
    this.unsyncAll(this._store.revision);
    for (const watcher of watchers) this.hold.add(watcher);
  }

  /** Whether a compaction waits for watchers. That ends by itself if `syncWatchers` and `tick` are called. */
  get delaysCompaction(): boolean {
    return this.hold.delaysCompaction;
  }

  /** Time has passed; see history-hold.ts. */
  tick(elapsedMs: number): void {
    this.hold.tick(elapsedMs);
  }

  openStream(options: StreamOptions = {}): WatchStream {
    const stream = new WatchStream(this, { bytesMax: this.streamBytesMax, ...options });
    this.streams.add(stream);
    return stream;
  }

  /** For the stream: it is closed. */
  forget(stream: WatchStream): void {
    this.streams.delete(stream);
  }

  metrics(): WatchMetrics {
    const metrics = { streams: this.streams.size, watchers: 0, behind: this.unsynced.size, pendingEvents: 0 };
    for (const stream of this.streams) {
      metrics.watchers += stream.watchers;
      metrics.pendingEvents += stream.pendingEvents;
    }
    return { ...metrics, takenEvents: this.takenEvents };
  }

  /** For the stream: this many events have left its queue. */
  countTaken(events: number): void {
    this.takenEvents += events;
  }

  /**
   * Calls `listener` when syncWatchers has work. It is called during a change, so it must not call the store. There is
   * one listener: the caller of syncWatchers.
   */
  onBehind(listener: () => void): void {
    this.behindListener = listener;
  }

  /** Continues with another store, received from the leader. The watchers read what they missed. */
  replaceStore(store: Store): void {
    this.unsyncAll(this._store.revision + 1);
    this._store.replaced();
    this.begun = undefined;
    this._store = store;
    this.hold = new HistoryHold(store);
    this.checkUnsynced();
  }

  /**
   * Reads at most `eventsMax` changes of the history for the unsynced watchers, in turn. True: no unsynced watcher with
   * a writable stream is left. Call it again until then, and whenever responses were taken.
   */
  syncWatchers(eventsMax: number): boolean {
    const first = this.firstWritable();
    if (first === undefined) return true;
    if (this.isCompacted(first)) this.endCompacted(first);
    else this.syncFrom(first, eventsMax);
    return this.firstWritable() === undefined;
  }

  /** For the stream: adds a watcher. */
  add(watcher: Watcher): void {
    if (watcher.next > this._store.revision) {
      this.synced.add(watcher);
    } else {
      this.unsynced.add(watcher);
      this.checkUnsynced();
    }
  }

  /** Notifies the listener if there are unsynced watchers. A stream calls it when it becomes writable. */
  checkUnsynced(): void {
    if (this.unsynced.size > 0) this.behindListener();
  }

  remove(watcher: Watcher): void {
    this.synced.delete(watcher);
    this.unsynced.delete(watcher);
    this.hold.delete(watcher);
    if (this.begun?.first === watcher) this.begun = undefined; // it would keep its events in memory
  }

  isSynced(watcher: Watcher): boolean {
    return this.synced.has(watcher);
  }

  /** Makes all watchers unsynced from `revision` on: there are too many events to keep, or the store was replaced. */
  private unsyncAll(revision: number): void {
    for (const watcher of this.synced.all()) {
      watcher.next = Math.max(watcher.next, revision);
      this.unsynced.add(watcher);
    }
    this.synced.clear();
    this.checkUnsynced();
  }

  private notify(events: readonly KeyEvent[]): void {
    const { revision } = this._store;
    this.synced.forMatching(events, (watcher, wanted) => {
      if (revision < watcher.next || this.deliver(watcher, wanted)) return;
      watcher.next = revision;
      this.synced.delete(watcher);
      this.unsynced.add(watcher);
    });
  }

  private isCompacted(watcher: Watcher): boolean {
    return watcher.next < this._store.compactRevision && !this.hold.has(watcher);
  }

  private endCompacted(watcher: Watcher): void {
    this.remove(watcher);
    watcher.stream.end(watcher.id, this._store.compactRevision);
  }

  private firstWritable(): Watcher | undefined {
    for (const watcher of this.unsynced) if (watcher.stream.writable) return watcher;
    return undefined;
  }

  /** One pass over the history serves all unsynced watchers, except those behind `first`. */
  private syncFrom(first: Watcher, eventsMax: number): void {
    const pass = this.begun?.first === first ? this.begun : this.beginPass(first);
    this.begun = undefined;
    const { served, gathered } = pass;
    // A watcher that misses this part of a revision must not get the rest: it reads the whole revision again later.
    for (const watcher of served) {
      if (this.unsynced.has(watcher) && watcher.stream.writable && !this.isCompacted(watcher)) continue;
      served.delete(watcher);
      gathered.delete(watcher);
    }
    const { revisions, next } = this._store.scanHistory({ from: pass.from, to: this._store.revision, eventsMax });
    for (const part of revisions) {
      const isLong = part.revision === pass.from.main && pass.from.sub >= LONG_REVISION_EVENTS;
      this.gather(pass, part, { isLong });
      if (part.revision !== next?.main) this.deliverGathered(pass, part.revision, { isLong });
    }
    const reached = next === undefined ? this._store.revision : next.main - 1;
    for (const watcher of served) {
      watcher.next = Math.max(watcher.next, reached + 1);
      if (watcher.next <= this._store.revision) continue;
      // If the large revision has filled the stream, the next event would leave the watcher behind without a hold.
      if (this.hold.has(watcher) && !watcher.stream.writable) continue;
      this.hold.delete(watcher);
      this.unsynced.delete(watcher);
      this.synced.add(watcher);
    }
    if (next !== undefined && revisions.at(-1)?.revision === next.main) this.begun = { ...pass, from: next };
    else if (this.unsynced.delete(first)) this.unsynced.add(first); // to the back of the queue
  }

  private beginPass(first: Watcher): Pass {
    const served = new Set<Watcher>();
    const index = new SyncedWatchers<Watcher>();
    for (const watcher of this.unsynced) {
      if (watcher.next < first.next || !watcher.stream.writable) continue;
      served.add(watcher);
      index.add(watcher);
    }
    return { first, from: { main: first.next, sub: 0 }, served, index, gathered: new Map() };
  }

  private gather({ served, index, gathered }: Pass, { revision, events }: RevisionEvents, length: Length): void {
    index.forMatching(events, (watcher, wanted) => {
      if (!served.has(watcher) || watcher.next > revision) return;
      const own = gathered.get(watcher) ?? new GatheredEvents(watcher.stream.encode);
      gathered.set(watcher, own);
      own.add(this.asRequested(watcher, wanted), length);
    });
  }

  /**
   * A long revision may overfill a stream: its events are in memory already, and each further round would read all of
   * it again.
   */
  private deliverGathered({ served, gathered }: Pass, revision: number, { isLong }: Length): void {
    const { revision: storeRevision } = this._store;
    for (const [watcher, { all }] of gathered) {
      const { id: watchId, stream } = watcher;
      if (stream.writable || isLong)
        stream.push({ type: "events", watchId, revision, storeRevision, ...all, fragment: false });
      else {
        watcher.next = revision;
        served.delete(watcher);
      }
    }
    gathered.clear();
  }

  /** Queues what a synced watcher wants of the newest revision. False: its stream is full. */
  private deliver(watcher: Watcher, wanted: readonly KeyEvent[]): boolean {
    const { id: watchId, stream } = watcher;
    if (!stream.writable) return false;
    const { revision } = this._store;
    const events = this.asRequested(watcher, wanted);
    stream.push({ type: "events", watchId, revision, storeRevision: revision, events, fragment: false });
    return true;
  }

  /**
   * Adds the previous versions if the watcher wants them. Watchers of the same array get the same result, so that it is
   * encoded once.
   */
  private asRequested({ request }: Watcher, events: readonly KeyEvent[]): readonly WatcherEvent[] {
    if (request.prevKv !== true) return events;
    const known = this.withPrev.get(events);
    if (known !== undefined) return known;
    const completed = events.map((event) => {
      const prevKv = this._store.previousOf(event);
      return prevKv === undefined ? event : { ...event, prevKv };
    });
    this.withPrev.set(events, completed);
    return completed;
  }
}
