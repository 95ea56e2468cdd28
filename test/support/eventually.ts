// Polling, for a state that no event announces.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../src/base/index.ts";

/**
 * Far more than anything takes on a loaded machine, and less than the runner's timeout, which can't name the condition.
 */
const TIMEOUT_MS = 120_000;
const INTERVAL_MS = { min: 5, max: 100 };

/**
 * Calls `attempt` until it neither throws nor returns `false`, and returns its result. Any other result, `undefined`
 * too, is a success.
 *
 *     await eventually("the message arrives", () => received.length > 0);
 *     const { member } = await eventually("a learner is added", () => client.cluster.add(urls));
 *
 * After the timeout it fails with `condition` and the last error.
 */
export async function eventually<T>(
  condition: string,
  attempt: () => T | false | Promise<T | false>,
  { timeoutMs = TIMEOUT_MS, intervalMs }: { readonly timeoutMs?: number; readonly intervalMs?: number } = {},
): Promise<T> {
  const began = performance.now();
  let cause: unknown;
  for (;;) {
    try {
      const result = await attempt();
      if (result !== false) return result;
    } catch (error) {
      cause = error;
    }
    const elapsedMs = performance.now() - began;
    if (elapsedMs >= timeoutMs) break;
    // By default a short wait ends promptly, and a long one takes little processor time from the processes that it
    // waits for.
    await delay(intervalMs ?? Math.min(Math.max(elapsedMs / 10, INTERVAL_MS.min), INTERVAL_MS.max));
  }
  const lastError = cause === undefined ? "" : `; last error: ${messageOf(cause)}`;
  throw new Error(`timed out after ${timeoutMs} ms waiting until ${condition}${lastError}`, { cause });
}
