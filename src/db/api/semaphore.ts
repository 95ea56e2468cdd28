// Limits how many calls of one kind run at once; the others wait.
import type { Call } from "./service.ts";

/** Runs at most `permits` calls. */
export class Semaphore {
  private free: number;
  private readonly waiting: (() => void)[] = [];

  constructor({ permits }: { readonly permits: number }) {
    this.free = permits;
  }

  /** Runs `work` when it is its turn; not at all if the call is cancelled before. */
  async run(call: Pick<Call, "onCancel">, work: () => Promise<void>): Promise<void> {
    if (this.free > 0) this.free--;
    else if (!(await this.turn(call))) return;
    await this.holding(work);
  }

  /** Like `run`, for work that is never cancelled. */
  async take<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.free > 0) this.free--;
    else await new Promise<void>((begin) => this.waiting.push(begin));
    return this.holding(work);
  }

  /** Runs `work` in a turn that has begun, and then passes the turn on. */
  private async holding<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.free++;
      else next();
    }
  }

  private turn(call: Pick<Call, "onCancel">): Promise<boolean> {
    return new Promise((resolve) => {
      const begin = (): void => resolve(true);
      this.waiting.push(begin);
      call.onCancel(() => {
        const at = this.waiting.indexOf(begin);
        if (at < 0) return; // its turn has come
        this.waiting.splice(at, 1);
        resolve(false);
      });
    });
  }
}
