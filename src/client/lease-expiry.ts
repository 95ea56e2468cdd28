// Provides an AbortSignal that is aborted when a lease expires.
//
// A timer alone would fire too late. Suppose a program holds a lock with a TTL of 15 s, and its event loop stalls for
// 20 s. The next line of the program runs before any timer, and would find the lock still held. So the signal reads the
// clocks whenever the program reads the signal.
import { RpcError } from "../protocol/etcd/index.ts";
import { checkBeforeReads } from "./abort.ts";
import { clearTimeout, performance, RealDate, setTimeout } from "./real-time.ts";
import { TIMER_MS_MAX } from "./within.ts";

/** Tracks the time until which a lease is guaranteed to be valid, according to this machine's clocks. */
export class LeaseExpiry {
  readonly #controller = new AbortController();
  /**
   * The deadline is kept on both the monotonic and the wall clock, because `performance.now` stops while the machine
   * sleeps. Infinity means that no deadline is set.
   */
  #monotonicMs = Number.POSITIVE_INFINITY;
  #wallMs = Number.POSITIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  /**
   * Aborted with an RpcError when the lease is lost. `aborted` and `throwIfAborted` are always accurate. Listeners and
   * derived signals may be notified one event loop iteration later.
   */
  readonly signal: AbortSignal;

  constructor() {
    this.signal = this.#controller.signal;
    checkBeforeReads(this.signal, () => this.#checkClocks());
  }

  /** Sets the deadline to `askedMs + ttlMs`. `askedMs` is when the grant or renewal was sent, by `performance.now`. */
  extend(askedMs: number, ttlMs: number): void {
    const leftMs = askedMs + ttlMs - performance.now();
    this.#monotonicMs = askedMs + ttlMs;
    this.#wallMs = RealDate.now() + leftMs;
    this.#schedule();
  }

  /** Reports the lease as lost now. */
  end(reason: unknown): void {
    this.release(); // a listener that reads the signal must not end the lease again
    this.#controller.abort(reason);
  }

  /** Stops tracking a lease that the program revoked: it must not be reported as lost later. */
  release(): void {
    clearTimeout(this.#timer);
    this.#monotonicMs = Number.POSITIVE_INFINITY;
    this.#wallMs = Number.POSITIVE_INFINITY;
  }

  #checkClocks(): void {
    if (performance.now() < this.#monotonicMs && RealDate.now() < this.#wallMs) return;
    this.end(new RpcError("not-found", "the lease expired before it was renewed"));
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    const leftMs = Math.max(0, Math.min(this.#monotonicMs - performance.now(), TIMER_MS_MAX));
    // The extra millisecond allows for timers that fire early.
    this.#timer = setTimeout(() => {
      this.#checkClocks();
      if (!this.#controller.signal.aborted) this.#schedule();
    }, Math.ceil(leftMs) + 1).unref();
  }
}
