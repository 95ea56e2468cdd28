// What keeps programs that change the same keys out of each other's way. Without it, each success makes all others fail and try again at once:
// 20 workers needed nine tries for each change.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Connection } from "../connection/connection.ts";
import { performance } from "../real-time.ts";
import { within } from "../within.ts";

/** The longest pause, ms. */
const PAUSE_MS_MAX = 2000;

/**
 * Waits after the `conflicts`-th conflict, so that others can finish: a random time, on average as long as the failed try took, which is doubled with
 * each conflict. Ends early with the signal.
 */
export async function backOff(
  connection: Connection,
  { conflicts, beganMs, signal }: { conflicts: number; beganMs: number; signal: AbortSignal | undefined },
): Promise<void> {
  const nowMs = performance.now();
  const atMostMs = Math.min(PAUSE_MS_MAX, (nowMs - beganMs) * 2 ** conflicts);
  const timeMs = nowMs + Math.random() * atMostMs;
  await within(undefined, { timeMs, signals: [signal, connection.ended] });
  if (signal?.aborted === true) throw new RpcError("cancelled", "the program gave up while others were faster");
}

/** Changes of the same thing within one client, one after the other: they need not conflict at all. */
export class KeyedMutex {
  /** Never reject. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** Waits until the changes before have ended, or until one of the signals is aborted: then `action` has to see to that. */
  run<T>(name: string, action: () => Promise<T>, signals: readonly (AbortSignal | undefined)[]): Promise<T> {
    const before = this.#last.get(name);
    const result =
      before === undefined ? action() : within(before, { timeMs: Number.POSITIVE_INFINITY, signals }).then(action);
    const last = Promise.allSettled([before, result]).then(() => {
      if (this.#last.get(name) === last) this.#last.delete(name);
    });
    this.#last.set(name, last);
    return result;
  }
}
