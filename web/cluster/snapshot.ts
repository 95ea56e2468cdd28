// Downloads a snapshot of the store as a file.
import { fromBase64, toUint8Array } from "./bytes.ts";
import { CallError, type MemberCalls, readResults } from "./member-calls.ts";

/** The page decodes this much between two updates, which takes about 10 ms. */
const PART_BYTES = 1_048_576;
/** The SHA-256 that follows the snapshot's data. */
const CHECKSUM_BYTES = 32;

export interface Progress {
  readonly receivedBytes: number;
  readonly totalBytes: number;
}

interface SnapshotOptions {
  readonly fileName: string;
  readonly signal: AbortSignal;
  readonly progressed: (progress: Progress) => void;
}

/** Saves the file through the browser, and only if it is complete. Rejects with CallError, or when `signal` aborts. */
export async function saveSnapshot(calls: MemberCalls, options: SnapshotOptions): Promise<void> {
  const file = await receiveSnapshot(calls, options);
  // A browser that is out of space reports it only when the blob is read.
  await file
    .slice(-1)
    .arrayBuffer()
    .catch(() => Promise.reject(new CallError(507, "the browser has no space for it. Use keelson snapshot save.")));
  options.signal.throwIfAborted();
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = options.fileName;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Each part becomes a blob as soon as it has arrived, so that the browser can spill it to disk. */
async function receiveSnapshot(calls: MemberCalls, { signal, progressed }: SnapshotOptions): Promise<Blob> {
  const response = await calls.open("maintenance/snapshot", {}, signal);
  const parts: Blob[] = [];
  let chunks: Uint8Array<ArrayBuffer>[] = [];
  let [receivedBytes, partEnd] = [0, 0];
  let totalBytes: number | undefined;
  for await (const message of readResults<{ blob?: string; remaining_bytes?: string }>(response)) {
    const chunk = toUint8Array(fromBase64(message.blob));
    chunks.push(chunk);
    receivedBytes += chunk.length;
    totalBytes ??= receivedBytes + Number(message.remaining_bytes ?? 0) + CHECKSUM_BYTES;
    if (receivedBytes < partEnd) continue;
    parts.push(new Blob(chunks));
    [chunks, partEnd] = [[], receivedBytes + PART_BYTES];
    progressed({ receivedBytes, totalBytes });
    await nextTask();
  }
  if (receivedBytes !== totalBytes) throw new CallError(502, "the response is incomplete");
  return new Blob([...parts, ...chunks]);
}

/**
 * Lets the browser draw and handle input, which it cannot do while buffered data keeps resolving promises. A timer
 * would be throttled in a background tab.
 */
function nextTask(): Promise<unknown> {
  return new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(undefined);
  });
}
