// A store with watchers. A watcher is a position in the revision history. While it keeps up (synced), it is notified
// immediately; otherwise (unsynced) it reads the history. So a slow watcher misses nothing, and needs no memory for
// events that its client hasn't read. A watcher also falls behind if the member has no memory for its events now.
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
import { GatheredEvents } from "./gathered-events.ts";
import type { RevisionEvents } from "./history.ts";
import { HistoryHold } from "./history-hold.ts";
import { SyncedWatchers } from "./synced-watchers.ts";
import { type WatcherEvent, watchEventsBytes } from "./watch.ts";
import { type StreamOptions, type Watcher, WatchStream } from "./watch-stream.ts";

/**
 * One pass over the history for unsynced watchers. It must end at a revision boundary, so it may span several calls of
 * `syncWatchers`.
 */
interface Pass {
  /** The watcher at whose position the pass started. */
  readonly first: Watcher;
  /** The next change to read: `main` is its revision, and `sub` its position within that revision. */
  readonly from: Revision;
  /** The watchers that this pass serves. None is added later, because it would have missed part of a revision. */
  readonly served: Set<Watcher>;
  /** Finds the watchers of an event. It keeps all initial watchers, even those that have since left `served`. */
  readonly index: SyncedWatchers<Watcher>;
  /** Each watcher's events so far in the revision that is being read. */
  readonly gathered: Map<Watcher, GatheredEvents>;
}

/** `isLong` is true if earlier chunks already had `longRevisionEvents` events of the revision (gathered-events.ts). */
interface RevisionLength {
  readonly isLong: boolean;
}

/** Current counts, for metrics. */
export interface WatchMetrics {
  readonly streams: number;
  readonly watchers: number;
  /** The number of unsynced watchers. */
  readonly behind: number;
  /** The number of events that are queued in all streams. */
  readonly pendingEvents: number;
  /** The total number of events that have been taken from those queues. */
  readonly takenEvents: number;
}

interface WatchLimits {
  /** A stream with this many bytes of queued events receives no more until they are taken. */
  readonly streamBytesMax?: number;
  /**
   * The maximum number of events in a revision that is delivered immediately. Watchers read a larger revision from the
   * history. A value above the store's `keptEventsMax`, which is the default, has no effect.
   */
  readonly announcedEventsMax?: number;
}

/** Events with their previous values. The list is incomplete if no watcher has had the memory for all of them. */
interface WithPrevious {
  readonly events: WatcherEvent[];
  previousBytes: number;
}

const TOO_LARGE =
  "the events and previous values of one revision do not fit into the member's memory; watch without prevKv, or delete fewer keys at once";

/** Applies commands and notifies watchers. */
export class WatchableStore {
  private readonly synced = new SyncedWatchers<Watcher>();
  /** The watchers that must catch up from the history, in the round-robin order in which they are served. */
  private readonly unsynced = new Set<Watcher>();
  private readonly streams = new Set<WatchStream>();
  private readonly streamBytesMax: number;
  private readonly announcedEventsMax: number;
  /** The cache of `asRequested`: maps an array of events to the same events with `prevKv`. */
  private readonly withPrev = new WeakMap<readonly KeyEvent[], WithPrevious>();
  /** The pass that stopped in the middle of a revision, if any. The next `syncWatchers` resumes it. */
  private unfinishedPass: Pass | undefined;
  private takenEvents = 0;
  private _store: Store;
  /** The watchers for which compaction waits, because only a very large revision has made them unsynced. */
  private hold: HistoryHold;
  private behindListener: () => void = () => undefined;

  constructor(
    store: Store,
    { streamBytesMax = 4_194_304, announcedEventsMax = store.thresholds.keptEventsMax }: WatchLimits = {},
  ) {
    this._store = store;
    this.hold = new HistoryHold(store);
    this.streamBytesMax = streamBytesMax;
    this.announcedEventsMax = announcedEventsMax;
  }

  get store(): Store {
    return this._store;
  }

  /** Applies a command synchronously, and notifies the watchers. */
  apply(command: Command, options?: ApplyingOptions): Applied {
    const { revision } = this._store;
    return this.announce(this._store.apply(command, options), revision);
  }

  /** Applies a command in steps, as Store does. The last step notifies the watchers. */
  *applying(command: Command, options?: ApplyingOptions): Steps<Applied> {
    const { revision } = this._store;
    return this.announce(yield* this._store.applying(command, options), revision);
  }

  /** Notifies the watchers of a command's changes. A new revision without events had too many to keep in memory. */
  private announce(applied: Applied, revisionBefore: number): Applied {
    const { events } = applied;
    if (events.length > 0 && events.length <= this.announcedEventsMax) this.notify(events);
    else if (this._store.revision > revisionBefore) this.deferRevision();
    return applied;
  }

  /**
   * Handles a revision that is too large to deliver immediately: the synced watchers become unsynced and read it from
   * the history, and compaction waits for them.
   */
  private deferRevision(): void {
    const watchers = [...this.synced.all()];
    this.unsyncAll(this._store.revision);
    for (const watcher of watchers) this.hold.add(watcher);
  }

  /** Whether a compaction waits for watchers. The wait is bounded as long as `syncWatchers` and `tick` are called. */
  get delaysCompaction(): boolean {
    return this.hold.delaysCompaction;
  }

  /** Advances the timers that limit how long watchers may delay compaction (history-hold.ts). */
  tick(elapsedMs: number): void {
    this.hold.tick(elapsedMs);
  }

  openStream(options: StreamOptions = {}): WatchStream {
    const stream = new WatchStream(this, { bytesMax: this.streamBytesMax, ...options });
    this.streams.add(stream);
    return stream;
  }

  /** Unregisters a stream. WatchStream calls this when it is closed. */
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

  /** Updates the metrics. WatchStream calls this when events are taken from its queue. */
  countTaken(events: number): void {
    this.takenEvents += events;
  }

  /**
   * Sets the listener that is called when `syncWatchers` has work, replacing any previous listener. The listener runs
   * in the middle of a change, so it must not call the store.
   */
  onBehind(listener: () => void): void {
    this.behindListener = listener;
  }

  /** Switches to the store of a snapshot from the leader. The watchers catch up from that store's history. */
  replaceStore(store: Store): void {
    this.unsyncAll(this._store.revision + 1);
    this._store.replaced();
    this.abandonPass();
    this._store = store;
    this.hold = new HistoryHold(store);
    this.checkUnsynced();
  }

  /**
   * Lets unsynced watchers catch up by reading at most `eventsMax` changes from the history. Returns true if no
   * unsynced watcher with a writable stream is left. Call it until it returns true, and again after responses were
   * taken from a stream.
   */
  syncWatchers(eventsMax: number): boolean {
    const first = this.firstWritable();
    if (first === undefined) return true;
    if (this.isCompacted(first)) this.endCompacted(first);
    else this.syncFrom(first, eventsMax);
    return this.firstWritable() === undefined;
  }

  /** Registers a stream's new watcher. It starts unsynced if it asks for past revisions. */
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
    this.leavePass(watcher);
  }

  /** Frees what a watcher has gathered. It reads that revision again later. */
  leavePass(watcher: Watcher): void {
    if (this.unfinishedPass?.first === watcher) this.abandonPass();
    if (this.unfinishedPass !== undefined) leave(this.unfinishedPass, watcher);
  }

  /** Makes a watcher read the history again from `revision` on, which must be above the compaction revision. */
  rewind(watcher: Watcher, revision: number): void {
    // The position of a synced watcher is not kept up to date.
    if (this.unsynced.has(watcher) && watcher.next <= revision) return;
    watcher.next = revision;
    this.hold.add(watcher);
    this.synced.delete(watcher);
    this.unsynced.add(watcher);
  }

  /** Frees the events that the unfinished pass has gathered. */
  private abandonPass(): void {
    for (const events of this.unfinishedPass?.gathered.values() ?? []) events.release();
    this.unfinishedPass = undefined;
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
    const oversized: Watcher[] = [];
    this.synced.forMatching(events, (watcher, wanted) => {
      if (revision < watcher.next) return; // the watcher starts at a future revision
      const isDelivered = this.deliver(watcher, wanted, oversized);
      if (isDelivered) return;
      watcher.next = revision;
      this.synced.delete(watcher);
      this.unsynced.add(watcher);
      if (watcher.stream.lacksMemory) this.hold.add(watcher); // its client may well have kept up
    });
    for (const watcher of oversized) this.endTooLarge(watcher, revision);
  }

  /** Whether the watcher needs a compacted revision whose records are not being kept for it. */
  private isCompacted(watcher: Watcher): boolean {
    return watcher.next < this._store.compactRevision && !this.hold.has(watcher);
  }

  private endCompacted(watcher: Watcher): void {
    this.remove(watcher);
    watcher.stream.end(watcher.id, this._store.compactRevision);
  }

  /** Reports the revision as compacted, because every client recovers from that by reading the keys again. */
  private endTooLarge(watcher: Watcher, revision: number): void {
    this.remove(watcher);
    watcher.stream.end(watcher.id, revision + 1, TOO_LARGE);
  }

  private firstWritable(): Watcher | undefined {
    for (const watcher of this.unsynced) if (watcher.stream.writable) return watcher;
    return undefined;
  }

  /** Reads a chunk of the history from the position of `first`, for all unsynced watchers at or after that position. */
  private syncFrom(first: Watcher, eventsMax: number): void {
    if (this.unfinishedPass?.first !== first) this.abandonPass();
    const pass = this.unfinishedPass ?? this.beginPass(first);
    this.unfinishedPass = undefined;
    const { served } = pass;
    // A watcher that misses this part of a revision must not get the rest: it reads the whole revision again later.
    for (const watcher of served) {
      const canReceive = this.unsynced.has(watcher) && watcher.stream.writable && !this.isCompacted(watcher);
      if (!canReceive) leave(pass, watcher);
    }

    // `next` is the first change that this chunk leaves unread, or undefined at the end of the history.
    const { revisions, next } = this._store.scanHistory({ from: pass.from, to: this._store.revision, eventsMax });
    for (const part of revisions) {
      const eventsInEarlierChunks = part.revision === pass.from.main ? pass.from.sub : 0;
      const isLong = eventsInEarlierChunks >= this._store.thresholds.longRevisionEvents;
      this.gather(pass, part, { isLong });
      const isComplete = part.revision !== next?.main;
      if (isComplete) this.deliverGathered(pass, part.revision, { isLong });
    }
    const lastCompleteRevision = next === undefined ? this._store.revision : next.main - 1;
    this.advance(served, lastCompleteRevision);

    const stoppedMidRevision = next !== undefined && revisions.at(-1)?.revision === next.main;
    if (stoppedMidRevision) {
      this.unfinishedPass = { ...pass, from: next };
    } else if (this.unsynced.has(first)) {
      // Move the watcher to the back of the round-robin order.
      this.unsynced.delete(first);
      this.unsynced.add(first);
    }
  }

  /** Moves the watchers past the revision `reached`. Those that have caught up with the store become synced. */
  private advance(served: ReadonlySet<Watcher>, reached: number): void {
    for (const watcher of served) {
      watcher.next = Math.max(watcher.next, reached + 1);
      if (watcher.next <= this._store.revision) continue;
      // Keep the hold while the stream is full. Otherwise the next event would make the watcher unsynced again, this
      // time without protection from compaction.
      if (this.hold.has(watcher) && !watcher.stream.writable) continue;
      this.hold.delete(watcher);
      this.unsynced.delete(watcher);
      this.synced.add(watcher);
    }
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

  /** Adds events of one revision to `gathered`, for each watcher of the pass that wants them. */
  private gather(pass: Pass, { revision, events }: RevisionEvents, length: RevisionLength): void {
    const { served, index, gathered } = pass;
    index.forMatching(events, (watcher, wanted) => {
      if (!served.has(watcher) || watcher.next > revision) return;
      const { stream } = watcher;
      const watcherEvents = gathered.get(watcher) ?? new GatheredEvents(stream);
      gathered.set(watcher, watcherEvents);
      const requested = this.asRequested(watcher, wanted);
      const addedBytes = watchEventsBytes(requested);
      if (stream.wantedBytes === 0 && stream.reserve(addedBytes)) return watcherEvents.add(requested, length);
      const bytes = watcherEvents.bytes + addedBytes;
      leave(pass, watcher);
      watcher.next = revision;
      if (bytes > stream.revisionBytesMax) this.endTooLarge(watcher, revision);
      else stream.waitForMemory(watcher, { revision, bytes });
      const needsHold = this.unsynced.has(watcher) && revision > this._store.compactRevision;
      if (needsHold) this.hold.add(watcher);
    });
  }

  /**
   * Queues the gathered events of a complete revision. A watcher whose stream is full leaves the pass, and reads the
   * revision again later. A long revision is queued even on a full stream, because its events are already in memory and
   * reading it again would be expensive.
   */
  private deliverGathered({ served, gathered }: Pass, revision: number, { isLong }: RevisionLength): void {
    const { revision: storeRevision } = this._store;
    for (const [watcher, events] of gathered) {
      const { id: watchId, stream } = watcher;
      if (stream.writable || isLong)
        stream.push({ type: "events", watchId, revision, storeRevision, ...events.all, fragment: false });
      else {
        watcher.next = revision;
        served.delete(watcher);
      }
      events.release();
    }
    gathered.clear();
  }

  /**
   * Queues a synced watcher's events of the newest revision. Returns false if the watcher's stream is full or lacks
   * memory. If the events are too large, the watcher is added to `oversized` instead.
   */
  private deliver(watcher: Watcher, wanted: readonly KeyEvent[], oversized: Watcher[]): boolean {
    const { id: watchId, stream } = watcher;
    if (!stream.writable) return false;
    const { revision } = this._store;
    const events = this.asRequested(watcher, wanted);
    const bytes = watchEventsBytes(events);
    if (stream.reserve(bytes)) {
      stream.push({ type: "events", watchId, revision, storeRevision: revision, events, fragment: false }, bytes);
      return true;
    }
    if (bytes > stream.revisionBytesMax) oversized.push(watcher);
    else stream.waitForMemory(watcher, { revision, bytes });
    return bytes > stream.revisionBytesMax;
  }

  /**
   * Adds `prevKv` to the events if the watcher has requested it. The result is cached per input array, so that watchers
   * of the same events share one array, which is then encoded only once. It stops reading when the stream has no room,
   * so the result is complete only if the stream can reserve it.
   */
  private asRequested({ request, stream }: Watcher, events: readonly KeyEvent[]): readonly WatcherEvent[] {
    if (request.prevKv !== true) return events;
    const known = this.withPrev.get(events) ?? { events: [], previousBytes: 0 };
    this.withPrev.set(events, known);
    for (const event of events.values().drop(known.events.length)) {
      if (known.events.length > 0 && !stream.reserve(known.previousBytes)) break;
      const prevKv = this._store.previousOf(event);
      known.previousBytes += prevKv?.value.length ?? 0;
      known.events.push(prevKv === undefined ? event : { ...event, prevKv });
    }
    return known.events;
  }
}

/** Removes a watcher from a pass, and frees what it has gathered. */
function leave({ served, gathered }: Pass, watcher: Watcher): void {
  served.delete(watcher);
  gathered.get(watcher)?.release();
  gathered.delete(watcher);
}
