// Decides what a run of a "rerun" job means for its call of `once`: the job has finished, must run again, or has failed.
import type { RpcError } from "../../protocol/etcd/index.ts";
import { clearInterval, performance, setInterval } from "../real-time.ts";
import { type Duty, hasSeenAbort, type Turn } from "./duty.ts";
import { lostLockError } from "./elect.ts";

/** The result of a finished job, or the reason why the call must end although the job has not finished. */
export type Outcome<T> = { readonly value: T } | { readonly error: RpcError };

/** A job that blocks the event loop for about a TTL loses its lock in every run, so repeating it would never end. */
const BLOCKED_RUNS_MAX = 3;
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
      const value = await job(turn);
      if (!hasSeenAbort(turn)) return { value };
      const problem = "the job returned after it saw that its lock was lost, so it is not recorded";
      return { error: lostLockError(`client.once: ${problem}; to run it again, throw instead`, turn) };
    } catch (error) {
      if (!turn.signal.aborted || !sample() || ++this.#blockedRuns < BLOCKED_RUNS_MAX) throw error;
      const problem = `the job lost its lock in ${BLOCKED_RUNS_MAX} runs in which the event loop was blocked`;
      return { error: lostLockError(`client.once: ${problem}; raise ttlSeconds`, turn) };
    } finally {
      clearInterval(timer);
    }
  }
}
