// Detects that the store's commits take too long to reach the disk.
//
// Requests do not normally wait for store commits. But while a commit hangs, rows accumulate in memory, the log cannot
// be compacted, and eventually backpressure delays the member's proposals.
//
// Raft does not reveal how fast other members' stores are, so a member uses its own history as the baseline: a wait is
// a fault only if it is three times the longest recent wait. If all stores are slow, every member has already seen long
// waits as a follower, so leadership does not keep moving between them.

const STALL_FACTOR = 3;

/** The number of the store's commits that have reached the disk so far, and the number that are still waiting. */
export interface StoreCommits {
  readonly flushedCommits: number;
  readonly unflushedCommits: number;
}

/** All times are in milliseconds. */
export class StoreLag {
  private readonly waitMsMin: number;
  private readonly memoryMs: number;
  private flushedCommits = 0;
  /** When the current wait for a flush began. Undefined if all commits are flushed. */
  private waitingSince: number | undefined;
  /** The duration of the longest recent wait, and the time at which it was recorded. */
  private longest = { ms: 0, at: 0 };

  /** A wait shorter than `waitMsMin` is never a fault. A wait counts as recent for `memoryMs` after it ends. */
  constructor({ waitMsMin, memoryMs }: { readonly waitMsMin: number; readonly memoryMs: number }) {
    this.waitMsMin = waitMsMin;
    this.memoryMs = memoryMs;
  }

  /** Returns whether the store is stalled. Pass undefined for `store` while its commits are delayed deliberately. */
  observe(store: StoreCommits | undefined, now: number): boolean {
    if (store === undefined) {
      this.waitingSince = undefined;
      return false;
    }
    const hasWaitEnded = store.flushedCommits !== this.flushedCommits || store.unflushedCommits === 0;
    if (hasWaitEnded) {
      this.tolerateWait(now);
      this.flushedCommits = store.flushedCommits;
      this.waitingSince = undefined;
    }
    if (store.unflushedCommits === 0) return false;
    this.waitingSince ??= now;
    const isLongestRecent = this.waitingSince - this.longest.at <= this.memoryMs;
    const usualMs = isLongestRecent ? this.longest.ms : 0;
    return now - this.waitingSince >= Math.max(this.waitMsMin, STALL_FACTOR * usualMs);
  }

  /** Adds the duration of the current wait to the baseline, so that a similar wait does not count as a stall. */
  tolerateWait(now: number): void {
    if (this.waitingSince === undefined) return;
    const ms = now - this.waitingSince;
    if (ms >= this.longest.ms || now - this.longest.at > this.memoryMs) this.longest = { ms, at: now };
  }
}
