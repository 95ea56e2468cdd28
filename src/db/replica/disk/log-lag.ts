// Measures how far this member's log writes lag behind those of a majority.
//
// Problem: a member applies only what is on its own disk. A leader whose disk hangs still sends heartbeats and commits
// through its followers, but it cannot respond to clients or renew leases. A fixed timeout cannot detect this: if all
// disks are slow, each leader would exceed the limit in turn.
//
// Idea: an entry that is committed before it is durable here is on a majority of other disks. So the member samples one
// entry at a time, and compares the time to commit it with the time to persist it locally. With equal disks, persisting
// takes at most twice as long, because the entry may wait for the previous append. An entry is "late" if persisting
// takes three times as long.
//
//   disk of 1   disks of 2 and 3   committed after   durable on 1 after
//   300 ms      1 ms               2 ms              300 to 600 ms         late
//   300 ms      300 ms             300 to 600 ms     300 to 600 ms         not late
//   hangs       3 is down          never             never                 not late: no other leader could commit
//
// The lag accumulates while entries are late, and otherwise decays three times as fast. So the occasional slow syncs
// that every disk has never add up to a fault.
import type { LogIndex } from "../../../raft/index.ts";

/** An entry that is durable sooner than this is never late, because clients would gain little from a leader change. */
const LATE_MS_MIN = 100;
const LATE_FACTOR = 3;
const RECOVERY_FACTOR = 3;
/** A late entry also adds the idle time before it to the lag, up to its own latency and up to this limit. */
const IDLE_MS_MAX = 500;

export interface LogIndexes {
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly durableIndex: LogIndex;
}

interface TimedEntry {
  index: LogIndex;
  readonly appendedAt: number;
  /** The time from append to commit. Infinity until the entry is committed. */
  commitMs: number;
}

/** All times are in milliseconds. */
export class LogLag {
  private readonly lagMsMax: number;
  private readonly memoryMs: number;
  private lastIndex: LogIndex = 0;
  /** The entry whose latency is being measured. */
  private timed: TimedEntry | undefined;
  /**
   * The newest entry, which is measured after `timed`. Waiting for a later entry instead would not work: clients that
   * are blocked on their writes may send no more.
   */
  private next: TimedEntry | undefined;
  private lastDurableAt = 0;
  private lagMs = 0;

  /** A lag of `lagMsMax` is a fault. The lag is reset after `memoryMs` without a write. */
  constructor({ lagMsMax, memoryMs }: { readonly lagMsMax: number; readonly memoryMs: number }) {
    this.lagMsMax = lagMsMax;
    this.memoryMs = memoryMs;
  }

  /**
   * Updates the lag; call it after each batch of events. Returns "hung" if a late entry is still not durable after
   * `lagMsMax`, "slow" if a late entry brings the accumulated lag to `lagMsMax`, and otherwise undefined.
   */
  observe(indexes: LogIndexes, now: number): "hung" | "slow" | undefined {
    this.sample(indexes, now);
    const { timed } = this;
    if (timed === undefined) return undefined;
    const persistMs = now - timed.appendedAt;
    const sinceDurableMs = now - this.lastDurableAt;
    // Negative if this entry was appended while the previous one was still being written.
    const idleMs = sinceDurableMs - persistMs;
    if (idleMs > this.memoryMs) this.lagMs = 0;
    // Commits can be slow while a follower is down, which hides a slow local disk from the ratio test. So a large
    // absolute difference also counts. Similar disks never differ this much: the leader would lose its quorum first.
    const isFarBehind = persistMs - timed.commitMs >= this.lagMsMax;
    const exceedsRatio = persistMs >= LATE_MS_MIN && persistMs >= LATE_FACTOR * timed.commitMs;
    const isLate = isFarBehind || exceedsRatio;
    // The time before the previous entry became durable is already included in `lagMs`.
    const uncountedMs = Math.min(sinceDurableMs, persistMs);
    const isSlow = isLate && this.lagMs + uncountedMs >= this.lagMsMax;
    const isDurable = timed.index <= indexes.durableIndex;
    if (!isDurable && isLate && persistMs >= this.lagMsMax) return "hung";
    if (isDurable) {
      // The measurement is complete: update the lag, and continue with the next entry unless it is durable too.
      const countedIdleMsMax = Math.min(persistMs, IDLE_MS_MAX);
      const lateMs = Math.min(sinceDurableMs, persistMs + countedIdleMsMax);
      const addedMs = isLate ? lateMs : -RECOVERY_FACTOR * sinceDurableMs;
      this.lagMs = Math.min(this.lagMsMax, Math.max(0, this.lagMs + addedMs));
      this.lastDurableAt = now;
      this.timed = this.next !== undefined && this.next.index > indexes.durableIndex ? this.next : undefined;
      this.next = undefined;
    }
    return isSlow ? "slow" : undefined;
  }

  /** Starts measuring a newly appended entry, and records the commit latency of the entries being measured. */
  private sample(indexes: LogIndexes, now: number): void {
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
  // Taking the minimum keeps the time at which the commit was first observed.
  if (entry.index <= commitIndex) entry.commitMs = Math.min(entry.commitMs, now - entry.appendedAt);
}
