// Runs a leader task (the "duty") in one process at a time, with failover to another process.
//
// It uses a Lock rather than a Leadership, because only a Lock provides the `held` condition that the task receives.
import { checkOptions, checkValue, is } from "../arguments.ts";
import { type Duty, runDuty } from "./duty.ts";
import { LOCK_OPTIONS, type LockOptions } from "./lock.ts";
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

const TTL_SECONDS = 15;

/**
 * Implements `Client.elect`. It neither settles nor releases the lock until the task has finished, even if the task
 * ignores its abort signal.
 */
export async function elect<T>(client: RecipeClient, name: string, duty: Duty<T>, options: ElectOptions): Promise<T> {
  checkValue("client.elect", "the name", name, is.bytes);
  checkValue("client.elect", "the callback", duty, is.callback);
  checkOptions("client.elect", options, LOCK_OPTIONS);
  const { signal } = options;
  const ttlSeconds = options.ttlSeconds ?? TTL_SECONDS;
  for (;;) {
    const lock = await retryThroughOutages(client, signal, () => client.lock(name, { ttlSeconds, signal }));
    try {
      throwIfEnded(client, signal);
      lock.lost.throwIfAborted(); // the process may have been paused since the lock was granted
      const value = await runDuty(duty, lock, signal);
      throwIfEnded(client, signal);
      return value;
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
