// A fake clock that advances only when `pass` is called, and whose `nextTurn` callbacks can be paused.
import assert from "node:assert/strict";
import type { Clock, Timer } from "../../../src/base/index.ts";

export class ManualClock implements Clock {
  readonly timers = new Set<{ readonly atMs: number; readonly act: () => void }>();
  private nowMs = 0;
  private deferred: (() => void)[] | undefined;

  now = (): number => this.nowMs;
  wallMs = (): number => 1_000_000 + this.nowMs;
  every = (): Timer => assert.fail("only watchers start an interval");

  after(ms: number, act: () => void): Timer {
    const timer = { atMs: this.nowMs + ms, act };
    this.timers.add(timer);
    return { cancel: () => void this.timers.delete(timer) };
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
