// A cooperative scheduler: runs long work in time slices, so that the event loop handles heartbeats and other requests
// in between.
//
// Work is a generator that yields after each short step. A get of one key has one step, and runs immediately, without a
// promise. A range of a million keys runs its first step immediately, and the rest in later turns, round-robin with all
// other pending work.
import type { Clock, Steps } from "../../base/index.ts";
import { LateError } from "./late-error.ts";
import type { Call } from "./service.ts";

/** The time that all pending work together may use in one turn of the event loop. */
const SLICE_MS = 5;
/**
 * Limits the steps per slice. Work that polls for a later event would otherwise spin for the whole slice, or forever on
 * a simulated clock.
 */
const SLICE_STEPS_MAX = 1000;
/** The time budget for first steps per event loop iteration. Each is short, but thousands may arrive together. */
const FIRST_STEPS_MS = 10;

export class Scheduler {
  private readonly clock: Clock;
  /** When this iteration's budget for first steps runs out. Undefined until a first step runs in this iteration. */
  private firstStepsUntil: number | undefined;
  /** Each function runs one step of its work, and returns whether that was the last. */
  private readonly pending: (() => boolean)[] = [];

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Runs `steps`, the first one immediately if this turn has time. Rejects with RpcError when `call` is cancelled. */
  runTimeSliced<Result>(steps: Steps<Result>, call?: Pick<Call, "onCancel">): Promise<Result> | Result {
    if (this.hasTime()) {
      const first = steps.next();
      if (first.done === true) return first.value;
    }
    return this.enqueue(steps, call);
  }

  /** Whether this turn of the event loop has time for more short work. */
  hasTime(): boolean {
    const now = this.clock.now();
    if (this.firstStepsUntil === undefined) {
      this.firstStepsUntil = now + FIRST_STEPS_MS;
      this.clock.nextTurn(() => {
        this.firstStepsUntil = undefined;
      });
    }
    return now < this.firstStepsUntil;
  }

  /** Resolves in the next turn of the event loop. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.clock.nextTurn(resolve));
  }

  private enqueue<Result>(steps: Steps<Result>, call: Pick<Call, "onCancel"> | undefined): Promise<Result> {
    return new Promise((resolve, reject) => {
      const cancellation = cancellationOf(call);
      const step = (): boolean => {
        try {
          if (cancellation.isCancelled) {
            steps.return(undefined as Result); // runs its `finally` blocks; the value is unused
            // The only steps of a write are those that encode its response.
            reject(new LateError("cancelled", "the client cancelled the request", { write: "applied" }));
            return true;
          }
          const next = steps.next();
          if (next.done === true) resolve(next.value);
          return next.done === true;
        } catch (error) {
          reject(error);
          return true;
        }
      };
      if (this.pending.push(step) === 1) this.clock.nextTurn(() => this.runSlice());
    });
  }

  private runSlice(): void {
    const { clock, pending } = this;
    const until = clock.now() + SLICE_MS;
    for (let steps = 0; steps < SLICE_STEPS_MAX && pending.length > 0 && clock.now() < until; steps++) {
      const step = pending.shift();
      if (step?.() === false) pending.push(step);
    }
    if (pending.length > 0) clock.nextTurn(() => this.runSlice());
  }
}

/** A function of its own, because the call keeps the listener, and must not keep the memory of finished work with it. */
function cancellationOf(call: Pick<Call, "onCancel"> | undefined): { readonly isCancelled: boolean } {
  const cancellation = { isCancelled: false };
  call?.onCancel(() => {
    cancellation.isCancelled = true;
  });
  return cancellation;
}
