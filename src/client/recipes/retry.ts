// Retries without a deadline, for recipes that wait through outages.
import { RpcError } from "../../protocol/etcd/index.ts";
import { closedError, IndeterminateError, isOutage } from "../errors.ts";
import { performance } from "../real-time.ts";
import { within } from "../within.ts";
import type { RecipeClient } from "./recipe-client.ts";

/** The delay between attempts. It is short because each call has already retried with backoff until its own timeout. */
const PAUSE_MS = 100;

/**
 * Retries `attempt` for as long as it fails with an outage, an unknown outcome or an expired lease. `attempt` must be
 * safe to repeat, and must grant any lease that it uses. Rejects on any other error, or if an attempt fails after the
 * signal was aborted or the client was closed.
 */
export async function retryThroughOutages<T>(
  client: RecipeClient,
  signal: AbortSignal | undefined,
  attempt: () => Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      throwIfEnded(client, signal);
      const isLeaseGone = error instanceof RpcError && error.code === "not-found";
      const isRetryable = isOutage(error) || error instanceof IndeterminateError || isLeaseGone;
      if (!isRetryable) throw error;
    }
    await within(undefined, { timeMs: performance.now() + PAUSE_MS, signals: [signal, client.connection.ended] });
  }
}

/** Throws the signal's reason if it is aborted, and RpcError "cancelled" if the client is closed. */
export function throwIfEnded(client: RecipeClient, signal: AbortSignal | undefined): void {
  signal?.throwIfAborted();
  if (client.connection.ended.aborted) throw closedError(client.connection.ended);
}
