// Divides an import into transactions that the server accepts. No API reports --max-txn-ops or --max-request-bytes, so
// batches start within the defaults and shrink when the server rejects one.
import { errorNameOf } from "../../../client/internal/index.ts";
import type { Entry } from "./key-file.ts";

/** The default of --max-txn-ops. */
const BATCH_KEYS_MAX = 128;
/** Below the default of --max-request-bytes, 1.5 MiB. */
const BATCH_BYTES_MAX = 1024 * 1024;
/** An upper bound for the protobuf framing of one comparison and one put. */
const FRAMING_BYTES = 32;

/** Estimates the bytes that an entry adds to a transaction, in which the key is both compared and written. */
export function requestBytesOf({ key, value }: Entry): number {
  return 2 * key.length + value.length + FRAMING_BYTES;
}

/** Calls `send` with consecutive batches, one at a time. Rethrows any error that a smaller batch cannot avoid. */
export async function sendInBatches(
  entries: readonly Entry[],
  send: (batch: readonly Entry[]) => Promise<void>,
): Promise<void> {
  let keysMax = BATCH_KEYS_MAX;
  let bytesMax = BATCH_BYTES_MAX;
  for (let start = 0; start < entries.length;) {
    const { batch, bytes } = takeBatch(entries.slice(start, start + keysMax), bytesMax);
    try {
      await send(batch);
      start += batch.length;
    } catch (error) {
      if (batch.length === 1) throw error;
      const name = errorNameOf(error);
      if (name === "request-too-large" || name === "message-too-large") bytesMax = bytes / 2;
      else if (name === "too-many-operations") keysMax = Math.ceil(batch.length / 2);
      else throw error;
    }
  }
}

/** Takes the leading entries that fit into `bytesMax`, and at least one. */
function takeBatch(entries: readonly Entry[], bytesMax: number): { batch: readonly Entry[]; bytes: number } {
  const batch: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    if (batch.length > 0 && bytes + requestBytesOf(entry) > bytesMax) break;
    batch.push(entry);
    bytes += requestBytesOf(entry);
  }
  return { batch, bytes };
}
