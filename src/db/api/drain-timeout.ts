// The timeouts for clients that stop reading a large response. Until it is sent, the response pins records against
// compaction, and pages of the engine.
import type { Clock, Timer } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Responses } from "./service.ts";

const DRAIN_MS_MAX = 60_000;
/** How long a stalled client may block a compaction. This is below etcdctl's timeout of 5 s. */
const STALLED_MS_MAX = 3000;
const CHECK_MS = 250;

/** A client that receives a response whose records are still being read from the store. */
export interface CursorReader {
  readonly blocksCompaction: () => boolean;
  /** Resolves with the bytes that are waiting for the client. Any change counts as progress. */
  readonly backlogBytes: () => Promise<number>;
}

/**
 * Resolves when the stream is writable. Rejects with RpcError if the client reads nothing for a minute, or with a
 * retryable one if `reader` blocks a compaction for 3 s in a row without progress.
 */
export async function drainInTime(
  responses: Pick<Responses<unknown>, "writable" | "drain">,
  clock: Clock,
  reader?: CursorReader,
): Promise<void> {
  if (responses.writable) return;
  const stalled = Promise.withResolvers<never>();
  const timer = clock.after(DRAIN_MS_MAX, () =>
    stalled.reject(new RpcError("deadline-exceeded", "the client reads nothing of the response")),
  );
  const checks = reader && detectStall(reader, clock, stalled.reject);
  try {
    await Promise.race([responses.drain(), stalled.promise]);
  } finally {
    timer.cancel();
    checks?.cancel();
  }
}

/** Counts checks instead of elapsed time, so that a pause of this process is not blamed on the client. */
function detectStall(reader: CursorReader, clock: Clock, abort: (error: unknown) => void): Timer {
  let lastBytes: number | undefined;
  let stalledMs = 0;
  let isChecking = false;
  const check = async (): Promise<void> => {
    isChecking = true;
    const bytes = await reader.backlogBytes();
    isChecking = false;
    stalledMs = bytes === lastBytes ? stalledMs + CHECK_MS : 0;
    lastBytes = bytes;
    if (stalledMs < STALLED_MS_MAX) return;
    const reason = `the client read nothing for ${STALLED_MS_MAX / 1000} s while a compaction was waiting`;
    abort(new RpcError("unavailable", `the range was aborted because ${reason}; retry the request`));
  };
  return clock.every(CHECK_MS, () => {
    if (!isChecking && reader.blocksCompaction()) check().catch(abort);
  });
}
