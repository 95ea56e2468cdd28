// Types for queue.js.
import type { Client } from "keelson";

export interface AddOptions {
  /** Prevents duplicates: the ID cannot be used again until one day after the task is first due. Default: a UUID. */
  readonly id?: string | undefined;
  /** How long to wait before the first attempt. Default: 0. */
  readonly delayMs?: number | undefined;
}

export interface WorkOptions {
  /** How many tasks this worker runs at a time. Default: 4. */
  readonly concurrency?: number | undefined;
  /** How many attempts a task gets before it becomes a dead letter. Default: 10. */
  readonly attemptsMax?: number | undefined;
  /** The delay after the first failed attempt. It doubles with each attempt, up to one hour. Default: 1000. */
  readonly backoffMs?: number | undefined;
  /** How long an attempt may take before it counts as failed. Default: 900,000 (15 minutes). */
  readonly timeoutMs?: number | undefined;
  /** How long the tasks of a crashed worker remain locked. Default: 15. */
  readonly ttlSeconds?: number | undefined;
  /** Stops the worker from starting tasks. It does not interrupt the running tasks. */
  readonly signal?: AbortSignal | undefined;
}

export interface Attempt {
  /** The task's ID, which is the same in every attempt. Use it as an idempotency key. */
  readonly id: string;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** Aborted if the attempt times out or the worker loses the task's lock. The attempt then counts as failed. */
  readonly signal: AbortSignal;
}

export interface TaskQueue<Payload> {
  /**
   * Adds a task, whose payload is stored as JSON of up to 100 kB. Resolves with false if the ID is already in use.
   * @throws RpcError if the task was not added.
   * @throws IndeterminateError if the task may have been added. It is safe to repeat the call with the same `id`.
   */
  add(payload: Payload, options?: AddOptions): Promise<boolean>;
  /**
   * Runs tasks until `signal` is aborted or the client is closed, and resolves when the running tasks have finished.
   * Never rejects: failed attempts and database errors are logged to standard error.
   * @throws TypeError if an argument is invalid.
   */
  work(handle: (payload: Payload, attempt: Attempt) => unknown, options?: WorkOptions): Promise<void>;
}

/** Returns the queue that is stored under the prefix `queues/NAME/`. */
export function taskQueue<Payload = unknown>(client: Client, name: string): TaskQueue<Payload>;
