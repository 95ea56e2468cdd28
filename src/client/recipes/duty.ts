// Runs a duty: the application's callback for `client.elect` or `client.once`. It runs while the client has exclusive
// ownership, in the form of a lock or of the marker key that `once` creates.
import { checkBeforeReads, LinkedAbort } from "../abort.ts";
import type { Comparison } from "../kv/txn.ts";

/**
 * The argument of an `elect` or `once` callback. It represents one period of exclusive ownership. A paused process may
 * resume after it has lost ownership, so protect your writes with `revision` or `held`, not with `signal` alone.
 */
export interface Turn {
  /**
   * Aborted when the callback must stop, because the lock is lost, the caller has cancelled, or the client is closed.
   */
  readonly signal: AbortSignal;
  /** A fencing token, which is greater than the token of every earlier owner. */
  readonly revision: number;
  /**
   * A transaction condition that holds until ownership ends. Use it to guard writes: `client.txn().when(held).do(...)`.
   */
  readonly held: Comparison;
}

/** The callback that `client.elect` or `client.once` runs. */
export type Duty<T> = (turn: Turn) => T | Promise<T>;

/**
 * Calls `duty` with a signal that is aborted when either `lost` or the caller's `signal` is. The caller is responsible
 * for acquiring and releasing ownership.
 */
export async function runDuty<T>(
  duty: Duty<T>,
  { lost, revision, held }: Omit<Turn, "signal"> & { readonly lost: AbortSignal },
  signal: AbortSignal | undefined,
): Promise<T> {
  const stop = new LinkedAbort([lost, signal]);
  // Reading `lost.aborted` checks the lease deadline against the clock (see lease-expiry.ts). Do that whenever the duty
  // reads its own signal, because an abort listener alone would miss an expiry during an event-loop stall.
  checkBeforeReads(stop.signal, () => void lost.aborted);
  try {
    return await duty({ signal: stop.signal, revision, held });
  } finally {
    stop.unlink();
  }
}
