// A fake clock that advances only when `pass` is called, and whose `nextTurn` callbacks can be paused.
import type { Clock, Timer } from "../../../src/base/index.ts";

export class ManualClock implements Clock {
  readonly timers = new Set<{ readonly atMs: number; readonly act: () => void }>();
  private nowMs = 0;
  private deferred: (() => void)[] | undefined;

  now = (): number => this.nowMs;
  wallMs = (): number => 1_000_000 + this.nowMs;

  after(ms: number, act: () => void): Timer {
    const timer = { atMs: this.nowMs + ms, act };
    this.timers.add(timer);
    return { cancel: () => void this.timers.delete(timer) };
  }

  /** Fires at most once in each `pass`. */
  every(ms: number, act: () => void): Timer {
    let timer: Timer;
    const fire = (): void => {
      timer = this.after(ms, fire);
      act();
    };
    timer = this.after(ms, fire);
    return { cancel: () => timer.cancel() };
  }

  nextTurn(act: () => void): void {
    setImmediate(() => (this.deferred === undefined ? act() : this.deferred.push(act)));
  }

  pass(ms: number): void {
    this.nowMs += ms;
    for (const timer of this.timers) if (timer.atMs <= this.nowMs && this.timers.delete(timer)) timer.act();
  }

  /** Defers `nextTurn` callbacks until the returned function is called. */
  pause(): () => void {
    const deferred: (() => void)[] = [];
    this.deferred = deferred;
    return () => {
      this.deferred = undefined;
      for (const act of deferred) act();
    };
  }
}
