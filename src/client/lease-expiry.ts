// The signal that a lease is lost. A timer alone would come too late: after a standstill of the program, or a sleep of the machine, the program
// may look at the signal before its timers run. So the signal looks at the clocks whenever it is looked at.
import { RpcError } from "../protocol/etcd/index.ts";
import { clearTimeout, performance, RealDate, setTimeout } from "./real-time.ts";
import { TIMER_MS_MAX } from "./within.ts";

/** Until when a lease lasts for certain, by the clocks of this machine. */
export class LeaseExpiry {
  readonly #controller = new AbortController();
  /** On both clocks: that of performance.now stands still while a machine sleeps. */
  #monotonicMs = Number.POSITIVE_INFINITY;
  #wallMs = Number.POSITIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  /**
   * Aborted with an RpcError when the lease is lost. `aborted` and `throwIfAborted` are right at any moment; listeners, and signals made from this
   * one, may follow a turn of the event loop later.
   */
  readonly signal: AbortSignal;

  constructor() {
    const { signal } = this.#controller;
    const isAborted = (): boolean => {
      this.#look();
      return Reflect.get(AbortSignal.prototype, "aborted", signal);
    };
    Object.defineProperty(signal, "aborted", { get: isAborted });
    Object.defineProperty(signal, "throwIfAborted", {
      value: () => {
        if (isAborted()) throw signal.reason;
      },
    });
    this.signal = signal;
  }

  /** The lease lasts for `ttlMs` from `askedMs` on, a time of performance.now: when the request was sent that was granted. */
  extend(askedMs: number, ttlMs: number): void {
    const leftMs = askedMs + ttlMs - performance.now();
    this.#monotonicMs = askedMs + ttlMs;
    this.#wallMs = RealDate.now() + leftMs;
    this.#wait();
  }

  /** The lease is lost already. */
  end(reason: unknown): void {
    clearTimeout(this.#timer);
    this.#controller.abort(reason);
  }

  /** The lease was given back: it is not lost, whatever the clocks say. */
  release(): void {
    clearTimeout(this.#timer);
    this.#monotonicMs = Number.POSITIVE_INFINITY;
    this.#wallMs = Number.POSITIVE_INFINITY;
  }

  #look(): void {
    if (performance.now() < this.#monotonicMs && RealDate.now() < this.#wallMs) return;
    this.end(new RpcError("not-found", "the lease expired before it was renewed"));
  }

  #wait(): void {
    clearTimeout(this.#timer);
    const leftMs = Math.max(0, Math.min(this.#monotonicMs - performance.now(), TIMER_MS_MAX));
    this.#timer = setTimeout(() => {
      this.#look();
      if (!this.#controller.signal.aborted) this.#wait();
    }, Math.ceil(leftMs) + 1).unref();
  }
}
