// For answers that hold something in the store until they are sent: records that compaction must keep, pages of the engine.
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { Responses } from "../service.ts";

const STALLED_MS_MAX = 60_000;

/** Resolves when there is room to send more. Rejects with RpcError if the client reads nothing for a minute. */
export async function drainInTime(responses: Pick<Responses<unknown>, "writable" | "drain">): Promise<void> {
  if (responses.writable) return;
  let timer: NodeJS.Timeout | undefined;
  const stalled = new Promise<never>((_, reject) => {
    const giveUp = (): void => reject(new RpcError("deadline-exceeded", "the client reads nothing of the response"));
    timer = setTimeout(giveUp, STALLED_MS_MAX);
    timer.unref();
  });
  try {
    await Promise.race([responses.drain(), stalled]);
  } finally {
    clearTimeout(timer);
  }
}
