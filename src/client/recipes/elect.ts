// Runs a leader task (the "duty") in one process at a time, with failover to another process.
//
// It uses a Lock rather than a Leadership, because only a Lock provides the `held` condition that the task receives.
import type { RpcError } from "../../protocol/etcd/index.ts";
import { checkOptions, checkValue, is } from "../arguments.ts";
import { type Duty, runDuty, type Turn } from "./duty.ts";
import { LOCK_OPTIONS, type LockOptions, lostLockError } from "./lock.ts";
import type { RecipeClient } from "./recipe-client.ts";
import { retryThroughOutages, throwIfEnded } from "./retry.ts";

/** The same options as LockOptions. They are declared again because their default and their meaning differ. */
export interface ElectOptions extends LockOptions {
  /** How long the lock remains held after the leader crashes, in seconds. Default: 15. */
  readonly ttlSeconds?: number | undefined;
  /**
   * Cancels the wait, and also aborts the signal of a running task, so a timeout limits the task too. The call rejects
   * with the signal's reason, after the task has finished and the lock is released.
   */
  readonly signal?: AbortSignal | undefined;
}

export const ELECT_TTL_SECONDS = 15;
const RETURNED_LATE = "client.elect: the task returned after its lock was lost (to lead again, throw instead)";

/** See `Client.elect`. */
export async function elect<T>(client: RecipeClient, name: string, duty: Duty<T>, options: ElectOptions): Promise<T> {
  checkValue("client.elect", "the name", name, is.bytes);
  checkValue("client.elect", "the callback", duty, is.callback);
  checkOptions("client.elect", options, LOCK_OPTIONS);
  const run = async (turn: Turn) => outcomeOf(await duty(turn), turn, RETURNED_LATE);
  // If the task returns after a lost lock, resolving would take this instance out of the election unnoticed. Leading
  // again would surprise a task that returns in order to exit, and would repeat a blocking task endlessly.
  return resultOf(await lead(client, name, run, options), client, options.signal);
}

/** The result of a duty that has finished, or the reason why its call must end without one. */
export type Outcome<T> = { readonly value: T } | { readonly error: RpcError };

/** Call this as soon as a duty has returned. If its signal is aborted, it may have stopped early, or overlapped another. */
export function outcomeOf<T>(value: T, { signal }: Turn, problem: string): Outcome<T> {
  return signal.aborted ? { error: lostLockError(problem, signal) } : { value };
}

/** Returns the duty's value, or throws. The caller's own cancellation takes precedence over a lost lock. */
export function resultOf<T>(outcome: Outcome<T>, client: RecipeClient, signal: AbortSignal | undefined): T {
  if ("value" in outcome) return outcome.value;
  throwIfEnded(client, signal);
  throw outcome.error;
}

/**
 * Runs `duty` under the lock until it returns, or throws while the lock is held. It neither settles nor releases the
 * lock until the duty has finished, even if the duty ignores its abort signal.
 */
export async function lead<T>(client: RecipeClient, name: string, duty: Duty<T>, options: ElectOptions): Promise<T> {
  const { signal } = options;
  const ttlSeconds = options.ttlSeconds ?? ELECT_TTL_SECONDS;
  for (;;) {
    const lock = await retryThroughOutages(client, signal, () => client.lock(name, { ttlSeconds, signal }));
    try {
      throwIfEnded(client, signal);
      lock.lost.throwIfAborted(); // the process may have been paused since the lock was granted
      return await runDuty(duty, lock, signal);
    } catch (error) {
      throwIfEnded(client, signal);
      // If the lock was lost, ignore the error and compete for the lock again.
      if (!lock.lost.aborted) throw error;
    } finally {
      // A failed release must not hide the task's outcome. The release is retried in the background.
      await lock.release().catch(() => undefined);
    }
  }
}
