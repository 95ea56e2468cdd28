// A counting semaphore with a FIFO queue: limits how many tasks of one kind run at once.
import type { Call } from "./service.ts";

export class Semaphore {
  private permits: number;
  /** Each function hands a permit to a waiting task. Invariant: empty while `permits` > 0. */
  private readonly waiting: (() => void)[] = [];

  constructor({ permits }: { readonly permits: number }) {
    this.permits = permits;
  }

  /** Runs `task` when a permit is free. */
  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    if (this.permits > 0) this.permits--;
    else await new Promise<void>((grant) => this.waiting.push(grant));
    return this.runAndRelease(task);
  }

  /** Like `run`, but skips `task` if `call` is cancelled while it waits. */
  async runUnlessCancelled(call: Pick<Call, "onCancel">, task: () => Promise<void>): Promise<void> {
    if (this.permits > 0) this.permits--;
    else if (!(await this.acquire(call))) return;
    await this.runAndRelease(task);
  }

  private async runAndRelease<Result>(task: () => Promise<Result>): Promise<Result> {
    try {
      return await task();
    } finally {
      const grant = this.waiting.shift();
      if (grant === undefined) this.permits++;
      else grant();
    }
  }

  /** Resolves with false if the call is cancelled first. */
  private acquire(call: Pick<Call, "onCancel">): Promise<boolean> {
    return new Promise((resolve) => {
      const grant = (): void => resolve(true);
      this.waiting.push(grant);
      call.onCancel(() => {
        const at = this.waiting.indexOf(grant);
        if (at < 0) return; // it already has its permit
        this.waiting.splice(at, 1);
        resolve(false);
      });
    });
  }
}
