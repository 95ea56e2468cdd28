// A limit on the lease renewals and watch creations that a client has in flight.
//
// Problem: when a member dies, 10,000 watchers resume at once. Opening their streams stalls the event loop for seconds,
// and the member serves them in order. A renewal that falls due meanwhile waits behind all of them, and the program
// loses its lock. Leases that were granted together are renewed together, with the same effect on a lease with a
// shorter TTL.
//
// Idea: only a few hundred renewals and a few hundred watch creations are in flight at a time. The others wait here,
// earliest deadline first. Renewals and watches have separate limiters, so a renewal never waits for a watcher's slot.
import { assert, Heap } from "../base/index.ts";
import { clearTimeout, setTimeout } from "./real-time.ts";
import { within } from "./within.ts";

export interface ConcurrencyLimits {
  readonly inFlightMax: number;
  /**
   * The maximum time for which a request holds its slot. A request to a hung member must not block requests that
   * another member could serve.
   */
  readonly slotMsMax: number;
}

/** Enough requests to keep a member busy, and few enough to send within tens of milliseconds. */
export const CONCURRENCY_LIMITS: ConcurrencyLimits = { inFlightMax: 256, slotMsMax: 1000 };

/** Permission to send one request. Dispose of the slot when the response arrives. Disposal is idempotent. */
export type Slot = Disposable;

interface Waiter {
  readonly deadlineMs: number;
  /** Orders waiters with equal deadlines. */
  readonly arrival: number;
  /** Hands a slot to the waiter. It is cleared when the waiter has been admitted or has given up. */
  admit: ((slot: Slot) => void) | undefined;
}

export class ConcurrencyLimiter {
  readonly #limits: ConcurrencyLimits;
  #inFlight = 0;
  #arrivals = 0;
  /** Invariant: empty unless all slots are taken. */
  readonly #waiters = new Heap<Waiter>(isMoreUrgent);

  constructor(limits: ConcurrencyLimits) {
    this.#limits = limits;
  }

  /**
   * Waits for a free slot. Resolves with undefined if a signal is aborted first, or if `deadlineMs` (a
   * `performance.now` timestamp) passes.
   */
  async acquire({
    deadlineMs,
    signals,
  }: {
    readonly deadlineMs: number;
    readonly signals: readonly AbortSignal[];
  }): Promise<Slot | undefined> {
    if (this.#inFlight < this.#limits.inFlightMax) {
      assert(this.#waiters.size === 0, "callers wait only while all slots are taken");
      return this.#occupy();
    }
    const waiter: Waiter = { deadlineMs, arrival: this.#arrivals++, admit: undefined };
    const admitted = new Promise<Slot>((resolve) => {
      waiter.admit = resolve;
    });
    this.#waiters.push(waiter);
    await within(admitted, { timeMs: deadlineMs, signals });
    // A slot may have been assigned just as the wait was cancelled or timed out. Return it anyway, or it would leak.
    const wasAdmitted = waiter.admit === undefined;
    if (wasAdmitted) return await admitted;
    // Give up. The waiter stays in the heap until `#admitNext` discards it.
    waiter.admit = undefined;
    return undefined;
  }

  #occupy(): Slot {
    this.#inFlight++;
    let isHeld = true;
    const release = (): void => {
      if (!isHeld) return;
      isHeld = false;
      clearTimeout(timer);
      this.#inFlight--;
      this.#admitNext();
    };
    const timer = setTimeout(release, this.#limits.slotMsMax);
    return { [Symbol.dispose]: release };
  }

  #admitNext(): void {
    for (let waiter = this.#waiters.pop(); waiter !== undefined; waiter = this.#waiters.pop()) {
      const { admit } = waiter;
      if (admit === undefined) continue; // this waiter has given up
      waiter.admit = undefined;
      admit(this.#occupy());
      return;
    }
  }
}

function isMoreUrgent(one: Waiter, other: Waiter): boolean {
  return one.deadlineMs === other.deadlineMs ? one.arrival < other.arrival : one.deadlineMs < other.deadlineMs;
}
