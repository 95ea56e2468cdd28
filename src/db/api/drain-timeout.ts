// Timeouts for clients that stop reading a large response. Until the response is sent, it pins storage engine pages and
// prevents the compaction of its records.
import type { Clock, Timer } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import type { CompactionWait, Responses } from "./service.ts";

const DRAIN_MS_MAX = 60_000;
/**
 * How long a stalled client may block a compaction. A rate-limited client such as curl reads megabytes at once, and
 * then pauses. The limit for an urgent compaction is below etcdctl's timeout of 5 s.
 */
const STALLED_MS_MAX = { background: 30_000, urgent: 3000 };
const CHECK_MS = 250;
const LOW_DISK_REASON = "it blocked a compaction while the member was running out of disk space";

/** A client that receives a response whose records are still being read from the store. */
export interface CursorReader {
  readonly compactionWait: () => CompactionWait;
  /** Resolves with the bytes that are waiting for the client. Any change counts as progress. */
  readonly backlogBytes: () => Promise<number>;
}

/**
 * Resolves when the stream is writable. Rejects with RpcError if the client reads nothing for a minute, or with a
 * retryable one if `reader` blocks a compaction for too long.
 */
export async function drainWithTimeout(
  responses: Pick<Responses<unknown>, "writable" | "drain">,
  clock: Clock,
  reader?: CursorReader,
): Promise<void> {
  if (responses.writable) return;
  if (reader?.compactionWait() === "disk-threatened") throw abortError(LOW_DISK_REASON);
  const stalled = Promise.withResolvers<never>();
  const timer = clock.after(DRAIN_MS_MAX, () =>
    stalled.reject(new RpcError("deadline-exceeded", "the client stopped reading the response")),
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
    const wait = reader.compactionWait();
    if (wait === "none") return;
    if (wait === "disk-threatened") throw abortError(LOW_DISK_REASON);
    isChecking = true;
    const bytes = await reader.backlogBytes();
    isChecking = false;
    stalledMs = bytes === lastBytes ? stalledMs + CHECK_MS : 0;
    lastBytes = bytes;
    if (stalledMs < STALLED_MS_MAX[wait]) return;
    throw abortError(`the client read nothing for ${STALLED_MS_MAX[wait] / 1000} s while a compaction was waiting`);
  };
  return clock.every(CHECK_MS, () => {
    if (!isChecking) check().catch(abort);
  });
}

function abortError(reason: string): RpcError {
  return new RpcError("unavailable", `the range was aborted because ${reason}; retry the request`);
}
