// The wait for the store's commits.
//
// No request waits for them at first. But while they hang, rows pile up in memory, the log isn't compacted, and finally
// the member's proposals wait, too.
//
// Raft doesn't show how fast the stores of other members are. So a member compares with its own past: a wait is a fault
// only if it is three times the longest recent one. If all stores are slow, the members have seen such waits as
// followers, and leadership comes to rest.

const STALL_FACTOR = 3;

export interface StoreCommits {
  readonly flushedCommits: number;
  readonly unflushedCommits: number;
}

/** Times in ms. */
export class StoreLag {
  private readonly waitMsMin: number;
  private readonly memoryMs: number;
  private flushedCommits = 0;
  /** Undefined: no commit is waiting. */
  private waitingSince: number | undefined;
  private longest = { ms: 0, at: 0 };

  /** A wait below `waitMsMin` is no fault. A wait is recent for `memoryMs` after its end. */
  constructor({ waitMsMin, memoryMs }: { readonly waitMsMin: number; readonly memoryMs: number }) {
    this.waitMsMin = waitMsMin;
    this.memoryMs = memoryMs;
  }

  /** Returns whether the store is stalled. Undefined for `store`: its commits wait on purpose. */
  observe(store: StoreCommits | undefined, now: number): boolean {
    if (store === undefined) {
      this.waitingSince = undefined;
      return false;
    }
    if (store.flushedCommits !== this.flushedCommits || store.unflushedCommits === 0) {
      this.tolerateWait(now);
      this.flushedCommits = store.flushedCommits;
      this.waitingSince = undefined;
    }
    if (store.unflushedCommits === 0) return false;
    this.waitingSince ??= now;
    const usualMs = this.waitingSince - this.longest.at <= this.memoryMs ? this.longest.ms : 0;
    return now - this.waitingSince >= Math.max(this.waitMsMin, STALL_FACTOR * usualMs);
  }

  /** Counts the current wait among the recent ones. */
  tolerateWait(now: number): void {
    if (this.waitingSince === undefined) return;
    const ms = now - this.waitingSince;
    if (ms >= this.longest.ms || now - this.longest.at > this.memoryMs) this.longest = { ms, at: now };
  }
}
