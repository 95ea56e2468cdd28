// Polls until a condition holds, for states that have no event to wait on.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../src/base/index.ts";

/**
 * Long enough for a loaded machine, but shorter than the runner's timeout, whose error would not name the condition.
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
    // By default the interval grows, so that a short wait ends promptly and a long wait uses little CPU time.
    await delay(intervalMs ?? Math.min(Math.max(elapsedMs / 10, INTERVAL_MS.min), INTERVAL_MS.max));
  }
  const lastError = cause === undefined ? "" : `; last error: ${messageOf(cause)}`;
  throw new Error(`timed out after ${timeoutMs} ms waiting until ${condition}${lastError}`, { cause });
}
