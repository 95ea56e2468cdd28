// The backoff of `update` and `transaction` after a conflict.
//
// Without it, each success makes all other writers fail and retry immediately: 20 workers needed nine attempts per
// change.
import { RpcError } from "../../protocol/etcd/index.ts";
import { performance } from "../real-time.ts";
import { within } from "../within.ts";
import type { KvClient } from "./recipe-client.ts";

const PAUSE_MS_MAX = 2000;

/**
 * Pauses after a conflict, for a random time up to the failed attempt's duration times 2^`conflicts`. Rejects if the
 * signal is aborted; closing the client only ends the pause.
 */
export async function backOff(
  client: KvClient,
  { conflicts, beganMs, signal }: { conflicts: number; beganMs: number; signal: AbortSignal | undefined },
): Promise<void> {
  const nowMs = performance.now();
  const atMostMs = Math.min(PAUSE_MS_MAX, (nowMs - beganMs) * 2 ** conflicts);
  const timeMs = nowMs + Math.random() * atMostMs;
  await within(undefined, { timeMs, signals: [signal, client.connection.ended] });
  if (signal?.aborted === true) throw new RpcError("cancelled", "the program gave up while others were faster");
}
