// The deadline of a call, which every wait of that call shares: for its key, earlier writes, a slot, a login, a
// connection and the response.
//
// An explicit timeout is fixed. The default timeout is meant to detect an outage, and must not fail a long but healthy
// queue. So it restarts whenever the call's wait makes progress, and excludes the time for which the application blocks
// the event loop while it starts a burst of calls.
import { performance } from "../real-time.ts";

/**
 * A call that leaves a queue gets at least this fraction of the default timeout. After a long outage with a steady
 * stream of new calls, the head of a queue is always about to expire, and would never get a response.
 */
const TIMEOUT_FRACTION_MIN = 0.1;

export interface DefaultTimeout {
  readonly requestTimeoutMs: number;
  readonly limiters: { readonly calls: { readonly stalledMs: number } };
}

/** All times are `performance.now` timestamps. */
export class Deadline {
  private readonly defaults: DefaultTimeout | undefined; // undefined if the timeout is explicit
  /** The stalls up to now are subtracted from both times, so that later stalls postpone them. */
  private readonly beganMs: number;
  private endMs: number;

  constructor(defaults: DefaultTimeout, timeoutMs?: number, beganMs = performance.now()) {
    this.defaults = timeoutMs === undefined ? defaults : undefined;
    this.beganMs = beganMs - this.stalledMs;
    this.endMs = this.beganMs + (timeoutMs ?? defaults.requestTimeoutMs);
  }

  /** When the call times out. Read it again after a wait, because it may have moved. */
  get timeMs(): number {
    return this.endMs + this.stalledMs;
  }

  get elapsedMs(): number {
    return performance.now() - this.stalledMs - this.beganMs;
  }

  /** Reports that the wait made progress at `timeMs`. */
  restart(timeMs: number): void {
    this.extend(timeMs, 1);
  }

  /** Ends a wait in a queue. Returns false if the call has timed out. */
  tryDequeue(): boolean {
    const nowMs = performance.now();
    if (nowMs >= this.timeMs) return false;
    this.extend(nowMs, TIMEOUT_FRACTION_MIN);
    return true;
  }

  private extend(fromMs: number, fraction: number): void {
    if (this.defaults === undefined) return;
    this.endMs = Math.max(this.endMs, fromMs - this.stalledMs + fraction * this.defaults.requestTimeoutMs);
  }

  private get stalledMs(): number {
    return this.defaults?.limiters.calls.stalledMs ?? 0;
  }
}
