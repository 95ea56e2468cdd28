// The clock of an in-memory member. It follows real time, but a test can advance it, freeze it, or cancel all its
// timers.
import type { Clock, Timer } from "../../../src/base/index.ts";
import { systemClock } from "../../../src/db/adapters/index.ts";

export class RunClock implements Clock {
  readonly #timers = new Set<Timer>();
  #skippedMs = 0;
  #frozenAt: number | undefined;
  #hasEnded = false;

  /** The number of timers that may still fire. */
  get pendingTimers(): number {
    return this.#timers.size;
  }

  now(): number {
    return (this.#frozenAt ?? systemClock.now()) + this.#skippedMs;
  }

  wallMs(): number {
    return systemClock.wallMs() + this.#skippedMs;
  }

  after(ms: number, act: () => void): Timer {
    const timer = this.#track(
      systemClock.after(ms, () => {
        timer.cancel();
        act();
      }),
    );
    return timer;
  }

  every(ms: number, act: () => void): Timer {
    return this.#track(systemClock.every(ms, act));
  }

  nextTurn(act: () => void): void {
    systemClock.nextTurn(() => {
      if (!this.#hasEnded) act();
    });
  }

  /** Advances the time as a suspension of the machine does: deadlines pass, but timers don't fire earlier. */
  skip(ms: number): void {
    this.#skippedMs += ms;
  }

  /**
   * Stops the monotonic time, so that no lease ages however slow the machine is. Timers still fire, and `skip` still
   * works.
   */
  freeze(): void {
    // A whole number: with a fraction, (now + 30000) - now may be just below 30000.
    this.#frozenAt = Math.ceil(systemClock.now());
  }

  /** Cancels all current and future callbacks, as after a crash. */
  end(): void {
    this.#hasEnded = true;
    for (const timer of this.#timers) timer.cancel();
  }

  #track(timer: Timer): Timer {
    const tracked = {
      cancel: (): void => {
        timer.cancel();
        this.#timers.delete(tracked);
      },
    };
    this.#timers.add(tracked);
    if (this.#hasEnded) tracked.cancel();
    return tracked;
  }
}
