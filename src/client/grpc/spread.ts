// Spreads a burst of callbacks over several turns of the event loop.
//
// A lost connection fails all its streams at once. Reporting that to 10,000 watchers takes half a second, and much longer on a busy machine. Timers
// and sockets get their turn in between, so a lease that falls due is renewed in time.
import { setImmediate } from "../real-time.ts";

const CALLBACKS_PER_TURN = 256;

/** The callbacks that haven't run yet, one batch per turn. Shared by all clients, as the event loop is. */
const batches: (() => void)[][] = [];

/** Like `setImmediate`, but a limited number of callbacks run per turn, in order. */
export function runSoon(callback: () => void): void {
  const last = batches.at(-1);
  if (last === undefined) setImmediate(scheduleBatch);
  if (last !== undefined && last.length < CALLBACKS_PER_TURN) last.push(callback);
  else batches.push([callback]);
}

function scheduleBatch(): void {
  const batch = batches.shift() ?? [];
  if (batches.length > 0) setImmediate(scheduleBatch);
  for (const callback of batch) setImmediate(callback); // one that throws must not lose the others
}
