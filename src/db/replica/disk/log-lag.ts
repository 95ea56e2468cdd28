// The lag of this member's log behind the disks of a majority.
//
// Problem: a member applies only what is on its own disk. A leader whose disk hangs still sends heartbeats and commits
// through its followers, but it answers no client and renews no lease. A time limit alone can't find it: if all disks
// are slow, each leader would exceed the limit in turn.
//
// Idea: an entry that is committed before it is durable here is on a majority of other disks. So the member times one
// entry after another, and compares. With equal disks it needs at most twice the majority's time, because the entry
// may wait for the append before it. An entry is late if it needs three times as long.
//
//   disk of 1   disks of 2 and 3   committed after   durable on 1 after
//   300 ms      1 ms               2 ms              300 to 600 ms         late
//   300 ms      300 ms             300 to 600 ms     300 to 600 ms         not late
//   hangs       3 is down          never             never                 not late: no other leader could commit
//
// Time with late entries adds to the lag, and other time takes from it three times as fast. So single slow syncs, which
// every disk has, never add up.
import type { LogIndex } from "../../../raft/index.ts";

/** A quicker entry is never late: no client would gain enough from another leader. */
const LATE_MS_MIN = 100;
const LATE_FACTOR = 3;
const RECOVERY_FACTOR = 3;
/** A late entry also counts for the idle time before it: for as long as it took itself, and at most this long. */
const IDLE_MS_MAX = 500;

export interface LogIndexes {
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly durableIndex: LogIndex;
}

interface TimedEntry {
  index: LogIndex;
  readonly appendedAt: number;
  /** Infinity until it is committed. */
  commitMs: number;
}

/** Times in ms. */
export class LogLag {
  private readonly lagMsMax: number;
  private readonly memoryMs: number;
  private lastIndex: LogIndex = 0;
  private timed: TimedEntry | undefined;
  /** The newest entry, which is timed next. If clients wait for their writes, no later one may come. */
  private next: TimedEntry | undefined;
  private lastDurableAt = 0;
  private lagMs = 0;

  /** A lag of `lagMsMax` is a fault. It is forgotten after `memoryMs` without a write. */
  constructor({ lagMsMax, memoryMs }: { readonly lagMsMax: number; readonly memoryMs: number }) {
    this.lagMsMax = lagMsMax;
    this.memoryMs = memoryMs;
  }

  /**
   * Call it after each turn. "hung": one late entry has waited for `lagMsMax`. "slow": an entry is late, and completes
   * that much lag.
   */
  observe(indexes: LogIndexes, now: number): "hung" | "slow" | undefined {
    this.follow(indexes, now);
    const { timed } = this;
    if (timed === undefined) return undefined;
    const ownMs = now - timed.appendedAt;
    const spanMs = now - this.lastDurableAt;
    if (spanMs - ownMs > this.memoryMs) this.lagMs = 0;
    // A commit also takes long while a follower is down. Disks that are alike never differ by this much: the leader
    // would lose its quorum first.
    const isFarBehind = ownMs - timed.commitMs >= this.lagMsMax;
    const isLate = isFarBehind || (ownMs >= LATE_MS_MIN && ownMs >= LATE_FACTOR * timed.commitMs);
    const isSlow = isLate && this.lagMs + Math.min(spanMs, ownMs) >= this.lagMsMax;
    if (timed.index > indexes.durableIndex) {
      if (isLate && ownMs >= this.lagMsMax) return "hung";
    } else {
      const addedMs = isLate ? Math.min(spanMs, ownMs + Math.min(ownMs, IDLE_MS_MAX)) : -RECOVERY_FACTOR * spanMs;
      this.lagMs = Math.min(this.lagMsMax, Math.max(0, this.lagMs + addedMs));
      this.lastDurableAt = now;
      this.timed = this.next !== undefined && this.next.index > indexes.durableIndex ? this.next : undefined;
      this.next = undefined;
    }
    return isSlow ? "slow" : undefined;
  }

  private follow(indexes: LogIndexes, now: number): void {
    const { lastIndex } = indexes;
    if (lastIndex !== this.lastIndex) {
      const entry = { index: lastIndex, appendedAt: now, commitMs: Number.POSITIVE_INFINITY };
      if (this.timed === undefined) this.timed = entry;
      else this.next = entry;
    }
    this.lastIndex = lastIndex;
    if (this.timed !== undefined) noteCommit(this.timed, indexes, now);
    if (this.next !== undefined) noteCommit(this.next, indexes, now);
  }
}

function noteCommit(entry: TimedEntry, { lastIndex, commitIndex }: LogIndexes, now: number): void {
  entry.index = Math.min(entry.index, lastIndex); // a new leader may have replaced the end of the log
  if (entry.index <= commitIndex) entry.commitMs = Math.min(entry.commitMs, now - entry.appendedAt);
}
