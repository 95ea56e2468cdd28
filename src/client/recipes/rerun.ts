// Decides what a run of a "rerun" job means for its call of `once`: the job has finished, must run again, or has failed.
import { clearInterval, performance, setInterval } from "../real-time.ts";
import type { Duty, Turn } from "./duty.ts";
import { type Outcome, outcomeOf } from "./elect.ts";
import { lostLockError } from "./lock.ts";

/** A job that blocks the event loop for about a TTL loses its lock in every run, so repeating it would never end. */
const BLOCKED_RUNS_MAX = 3;
const RETURNED_LATE =
  "client.once: the job returned after its lock was lost, so it is not recorded (to run it again, throw instead)";
const SAMPLE_MS = 500;
const BLOCKED_MS_MIN = 2 * SAMPLE_MS;

export class Rerun<T> {
  readonly #job: Duty<T>;
  /** A shorter stall cannot cost the lock, because it is renewed after a third of its TTL. */
  readonly #blockedMs: number;
  #blockedRuns = 0;

  constructor(job: Duty<T>, ttlSeconds: number) {
    this.#job = job;
    this.#blockedMs = Math.max(BLOCKED_MS_MIN, (ttlSeconds * 1000) / 2);
  }

  /** Runs the job once. Rejects with the job's error, which repeats the job if its lock was lost. */
  async run(turn: Turn): Promise<Outcome<T>> {
    const job = this.#job;
    let wasBlocked = false;
    let sampledMs = performance.now();
    const sample = (): boolean => {
      wasBlocked ||= performance.now() - sampledMs > this.#blockedMs;
      sampledMs = performance.now();
      return wasBlocked;
    };
    const timer = setInterval(sample, SAMPLE_MS).unref();
    try {
      return outcomeOf(await job(turn), turn, RETURNED_LATE);
    } catch (error) {
      if (!turn.signal.aborted || !sample() || ++this.#blockedRuns < BLOCKED_RUNS_MAX) throw error;
      const problem = `client.once: the job lost its lock in ${BLOCKED_RUNS_MAX} runs while the process was blocked`;
      return { error: lostLockError(problem, turn.signal) };
    } finally {
      clearInterval(timer);
    }
  }
}
