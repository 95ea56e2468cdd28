// Pending promises by id, all with the same timeout, so the oldest expire first.
import { assert, TransientMap } from "../../base/index.ts";

interface Waiter<Value> {
  readonly id: number;
  readonly startedAt: number;
  readonly resolve: (value: Value) => void;
  readonly reject: (error: Error) => void;
}

/** Tracks requests that wait for a result. All times are in ms on the monotonic clock. */
export class Waiters<Value> {
  /** In insertion order, which is oldest first. Unlike a Map's, its `delete` returns the removed value. */
  private readonly waiting = new TransientMap<number, Waiter<Value>>();
  private readonly timeoutMs: number;

  constructor(timeoutMs: number) {
    this.timeoutMs = timeoutMs;
  }

  get size(): number {
    return this.waiting.size;
  }

  wait(id: number, now: number): Promise<Value> {
    assert(!this.waiting.has(id), "a request id has at most one waiter");
    return new Promise((resolve, reject) => {
      this.waiting.set(id, { id, startedAt: now, resolve, reject });
    });
  }

  /** Resolves and removes the promise for `id`, if one is pending. */
  resolve(id: number, value: Value): void {
    this.waiting.delete(id)?.resolve(value);
  }

  reject(id: number, error: Error): void {
    this.waiting.delete(id)?.reject(error);
  }

  /** Rejects the promises whose timeout has passed, each with what `errorOf` returns for it. */
  expire(now: number, errorOf: (id: number, startedAt: number) => Error): void {
    for (const { id, startedAt } of this.waiting.values()) {
      if (now - startedAt < this.timeoutMs) return;
      this.reject(id, errorOf(id, startedAt));
    }
  }

  /** Rejects every pending promise. */
  rejectAll(error: Error): void {
    for (const id of [...this.waiting.keys()]) this.reject(id, error);
  }
}
