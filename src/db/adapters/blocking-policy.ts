// Decides when an append to the log may block the event loop. Blocking costs less than a trip to Node's thread pool (about 50 us of processor
// time), but a slow disk then delays everything else (docs/performance.md).

/** Appends that take longer are slow. Far less than a heartbeat, but enough for a shared virtual disk. */
const QUICK_MS = 4;
/** The number of consecutive quick appends before one may block. After a slow one, one more for each ms that it took. */
const QUICK_APPENDS = 8;
/** With many clients, records are large: while one is written, the next one gathers. */
const BLOCKING_BYTES_MAX = 16_384;
/** The share of time that the event loop must have been idle: a busy one has better things to do than to wait. */
const IDLE_SHARE = 1 / 8;

/** A moment of the monotonic clock, and how long the event loop has been idle until then. */
export interface LoopTime {
  readonly now: number;
  readonly idleMs: number;
}

/** Decides by the duration of recent appends, and by the idle time of the event loop since the last one. */
export class BlockingPolicy {
  private quickAppends = 0;
  private last: LoopTime = { now: 0, idleMs: 0 };

  mayBlock(bytes: number, { now, idleMs }: LoopTime): boolean {
    const isIdle = idleMs - this.last.idleMs >= IDLE_SHARE * (now - this.last.now);
    return this.quickAppends >= QUICK_APPENDS && bytes <= BLOCKING_BYTES_MAX && isIdle;
  }

  /** An append has taken this long, blocking or not. */
  ended(ms: number, at: LoopTime): void {
    this.quickAppends = ms <= QUICK_MS ? this.quickAppends + 1 : -ms;
    this.last = at;
  }
}
