// Decides when a WAL append may be written synchronously.
//
// A round trip to Node's thread pool costs about 50 us of CPU time, more than the write itself. A blocking write avoids
// that cost. But if the disk then stalls for 100 ms, so do heartbeats, reads and everything else.
//
// An append therefore blocks only while that is harmless: recent appends were fast, the record is small, and the event
// loop has idle time. One slow append switches back to the thread pool, for a period that grows with the append's
// duration. Under load the event loop is busy, so a thread writes while the next batch accumulates.
//
// A dedicated thread woken with Atomics would save 20 to 30 us per append compared with the pool. That isn't worth
// another isolate and a copy of each record, because an append is a whole batch.
//
// The figures are process CPU time per append. Three processes ran at once, as a small cluster does on one machine, and
// each made one record of 1 KiB durable at a time.

/** Appends that take longer are slow. Far less than a heartbeat, but enough for a shared virtual disk. */
const FAST_APPEND_MS_MAX = 4;
/** The number of consecutive fast appends required before blocking. A slow append adds one per ms of its duration. */
const FAST_APPENDS_MIN = 8;
/** Larger records mean many clients. Then it is better to collect the next record while this one is written. */
const BLOCKING_BYTES_MAX = 16_384;
/** The minimum share of time that the event loop must have been idle. A busy loop shouldn't wait for the disk. */
const IDLE_SHARE = 1 / 8;

/** A monotonic timestamp, and the event loop's total idle time up to then. */
export interface LoopTime {
  readonly now: number;
  readonly idleMs: number;
}

/** Decides by the duration of recent appends, and by the idle time of the event loop since the last one. */
export class BlockingPolicy {
  private fastAppendStreak = 0;
  private last: LoopTime = { now: 0, idleMs: 0 };

  mayBlock(bytes: number, { now, idleMs }: LoopTime): boolean {
    const isIdle = idleMs - this.last.idleMs >= IDLE_SHARE * (now - this.last.now);
    return this.fastAppendStreak >= FAST_APPENDS_MIN && bytes <= BLOCKING_BYTES_MAX && isIdle;
  }

  /** Records the duration of an append, blocking or not. */
  ended(ms: number, at: LoopTime): void {
    this.fastAppendStreak = ms <= FAST_APPEND_MS_MAX ? this.fastAppendStreak + 1 : -ms;
    this.last = at;
  }
}
