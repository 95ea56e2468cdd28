// A token bucket that limits the share of the main thread that background compaction scans use. Every scan visits all
// keys, so without a limit, frequent compactions of a large store would keep a core busy. Only chunks that find little to
// delete are charged, because the deletions must keep up with the writes.
//
// The limit does not apply to an urgent compaction: while a call waits for it, during startup and shutdown, when disk
// space is low, and when the store uses at least half of its quota or memory limit.

const TIME_SHARE = 0.1;
/** Unused time accumulates up to this limit, so that the scan of a small store never pauses. */
const BURST_MS = 50;

/** All times are in milliseconds of the monotonic clock. */
export class ScanBudget {
  private leftMs = BURST_MS;
  private refilledAt: number;

  constructor(now: number) {
    this.refilledAt = now;
  }

  get isExhausted(): boolean {
    return this.leftMs <= 0;
  }

  /**
   * Charges the duration of a scan step to the budget. The debt is limited, because the measured time may include a
   * suspension of the process.
   */
  spend(ms: number): void {
    this.leftMs = Math.max(-BURST_MS, this.leftMs - ms);
  }

  refill(now: number): void {
    this.leftMs = Math.min(BURST_MS, this.leftMs + TIME_SHARE * (now - this.refilledAt));
    this.refilledAt = now;
  }
}
