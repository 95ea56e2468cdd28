// The hold on the history for watchers that a large revision has left behind.
//
// Problem: a revision with many events isn't announced at once. All watchers read it from the history, in chunks, even
// those of other keys. A compaction in between would end them, although their clients have kept up.
//
// Idea: such watchers count as one open read. Compaction refuses new readers as always, but deletes no record until
// these watchers have passed it. The hold keeps no events in memory, and a watcher that takes too long loses it.
//
//   revision 7 deletes 20,000 keys   the watcher of "config" is unsynced, at position 7
//   revision 8 puts "config"
//   compaction at 8                  a new watcher from 7 is refused, but the records stay
//   the watcher reads 7 and 8        it is synced again, and the records are deleted
import type { Store } from "../store.ts";
import type { Watcher } from "./watch-stream.ts";

/** How long a watcher may delay compaction while its client doesn't read. It is below etcdctl's timeout of 5 s. */
const STALLED_MS_MAX = 3000;
/** The same for any reason: writes may arrive faster than the history is read. */
const DELAY_MS_MAX = 60_000;

/** The time for which a watcher has delayed compaction, and the part of it in which its stream was full. */
interface Delay {
  totalMs: number;
  stalledMs: number;
}

/** The hold on one store. */
export class HistoryHold {
  private readonly store: Store;
  private readonly holders = new Map<Watcher, Delay>();
  /** Open while there are holders. Invariant: `at` is not above what any of them needs. */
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
    this.holders.set(watcher, { totalMs: 0, stalledMs: 0 });
    this.read.at = Math.min(this.read.at, oldestNeededBy(watcher));
    this.store.holdHistory(this.read);
  }

  delete(watcher: Watcher): void {
    if (this.holders.delete(watcher) && this.holders.size === 0) this.advance();
  }

  /** Time has passed. Releases what the watchers have read meanwhile, and drops those that have taken too long. */
  tick(elapsedMs: number): void {
    for (const [watcher, delay] of this.holders) {
      if (oldestNeededBy(watcher) >= this.store.compactRevision) continue;
      delay.totalMs += elapsedMs;
      if (!watcher.stream.writable) delay.stalledMs += elapsedMs;
      if (delay.stalledMs >= STALLED_MS_MAX || delay.totalMs >= DELAY_MS_MAX) this.holders.delete(watcher);
    }
    this.advance();
  }

  private advance(): void {
    this.read.at = Number.POSITIVE_INFINITY;
    for (const watcher of this.holders.keys()) this.read.at = Math.min(this.read.at, oldestNeededBy(watcher));
    if (this.holders.size === 0) this.store.releaseHistory(this.read);
  }
}

/** The revision before its position has the previous versions of its next events. */
function oldestNeededBy({ next }: Watcher): number {
  return next - 1;
}
