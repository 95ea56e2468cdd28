// Delays compaction for watchers that became unsynced only because a revision was very large, or memory was short.
//
// Problem: a revision with many events is not delivered immediately. All watchers, even those of other keys, become
// unsynced and read it from the history in chunks. A compaction in the meantime would cancel them, although their
// clients have kept up.
//
// Idea: register these watchers with the store as one open read, the "hold". A compaction rejects new readers as usual,
// but deletes no records until these watchers have read them. The hold keeps no events in memory, and a watcher that
// takes too long loses its protection.
//
//   revision 7 deletes 20,000 keys   the watcher of "config" is unsynced, at position 7
//   revision 8 puts "config"
//   compaction at 8                  a new watcher from 7 is refused, but the records stay
//   the watcher reads 7 and 8        it is synced again, and the records are deleted
import type { Store } from "../store.ts";
import type { Watcher } from "./watch-stream.ts";

/** How long a watcher may delay compaction while its client doesn't read. It is below etcdctl's timeout of 5 s. */
const STALLED_MS_MAX = 3000;
/** How long a watcher may delay compaction in total. It may never catch up if writes arrive faster than it reads. */
const DELAY_MS_MAX = 60_000;

/** The time for which a watcher has delayed compaction, and the part of it in which its stream was full. */
interface Delay {
  totalMs: number;
  stalledMs: number;
}

export class HistoryHold {
  private readonly store: Store;
  private readonly holders = new Map<Watcher, Delay>();
  /** The open read that the store knows while there are holders. Invariant: no holder needs a revision below `at`. */
  private readonly read = { at: Number.POSITIVE_INFINITY };

  constructor(store: Store) {
    this.store = store;
  }

  /** Whether a compaction waits for these watchers. */
  get delaysCompaction(): boolean {
    return this.read.at < this.store.compactRevision;
  }

  has(watcher: Watcher): boolean {
    return this.holders.has(watcher);
  }

  /** Keeps the history from the watcher's position on, which must be above the compaction revision. */
  add(watcher: Watcher): void {
    if (!this.holders.has(watcher)) this.holders.set(watcher, { totalMs: 0, stalledMs: 0 });
    this.read.at = Math.min(this.read.at, oldestNeededBy(watcher));
    this.store.holdHistory(this.read);
  }

  delete(watcher: Watcher): void {
    if (this.holders.delete(watcher) && this.holders.size === 0) this.advance(); // releases the hold
  }

  /** Advances time. Removes the watchers that have delayed compaction for too long, and releases unneeded history. */
  tick(elapsedMs: number): void {
    for (const [watcher, delay] of this.holders) {
      if (oldestNeededBy(watcher) >= this.store.compactRevision) continue;
      delay.totalMs += elapsedMs;
      if (watcher.stream.isStalled) delay.stalledMs += elapsedMs;
      if (delay.stalledMs >= STALLED_MS_MAX || delay.totalMs >= DELAY_MS_MAX) this.holders.delete(watcher);
    }
    this.advance();
  }

  /** Moves the hold to the oldest revision that a holder still needs, or releases it if there are no holders. */
  private advance(): void {
    this.read.at = Number.POSITIVE_INFINITY;
    for (const watcher of this.holders.keys()) this.read.at = Math.min(this.read.at, oldestNeededBy(watcher));
    if (this.holders.size === 0) this.store.releaseHistory(this.read);
  }
}

/** Returns the oldest revision that a watcher needs. The prevKv of its next event is read one revision earlier. */
function oldestNeededBy({ next }: Watcher): number {
  return next - 1;
}
