// The queue of calls that wait for a connection with a free stream.
import type { UnreachableError } from "../errors.ts";

/** A call's place in the queue. */
export interface QueuedCall {
  /**
   * Resolves with undefined when an HTTP/2 stream becomes free, or with an error if no member could be reached. The
   * stream is not reserved, so another call may take it first.
   */
  readonly admitted: Promise<UnreachableError | undefined>;
  leave(): void;
}

type Wake = (failure: UnreachableError | undefined) => void;

/** A FIFO queue in which urgent calls go ahead of all others. */
export class CallQueue {
  readonly #urgent = new Set<Wake>();
  readonly #others = new Set<Wake>();

  get isEmpty(): boolean {
    return this.#urgent.size + this.#others.size === 0;
  }

  enter({ isUrgent }: { readonly isUrgent: boolean }): QueuedCall {
    const calls = isUrgent ? this.#urgent : this.#others;
    const { promise, resolve } = Promise.withResolvers<UnreachableError | undefined>();
    calls.add(resolve);
    return { admitted: promise, leave: () => void calls.delete(resolve) };
  }

  /** Wakes one call for each free stream. */
  admit(streams: number): void {
    if (!this.isEmpty) this.#wake(streams, undefined);
  }

  /** Wakes all queued calls with the error that explains why no member could be reached. */
  fail(failure: UnreachableError): void {
    this.#wake(Number.POSITIVE_INFINITY, failure);
  }

  #wake(count: number, failure: UnreachableError | undefined): void {
    let left = count;
    for (const calls of [this.#urgent, this.#others]) {
      for (const wake of calls) {
        if (left <= 0) return;
        left--;
        calls.delete(wake);
        wake(failure);
      }
    }
  }
}
