// Downloads a snapshot of the store as a file.
import { fromBase64, toUint8Array } from "./bytes.ts";
import { CallError, type MemberCalls, readResults } from "./member-calls.ts";

/** The page decodes this much between two updates, which takes about 10 ms. */
const UPDATE_BYTES = 1_048_576;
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
  const file = await blobOf(readSnapshot(calls, options));
  options.signal.throwIfAborted();
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = options.fileName;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

async function* readSnapshot(
  calls: MemberCalls,
  { signal, progressed }: SnapshotOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  const response = await calls.open("maintenance/snapshot", {}, signal);
  let [receivedBytes, nextUpdateBytes] = [0, 0];
  let totalBytes: number | undefined;
  for await (const message of readResults<{ blob?: string; remaining_bytes?: string }>(response)) {
    const chunk = toUint8Array(fromBase64(message.blob));
    receivedBytes += chunk.length;
    totalBytes ??= receivedBytes + Number(message.remaining_bytes ?? 0) + CHECKSUM_BYTES;
    yield chunk;
    if (receivedBytes < nextUpdateBytes) continue;
    nextUpdateBytes = receivedBytes + UPDATE_BYTES;
    progressed({ receivedBytes, totalBytes });
    await nextTask();
  }
  if (receivedBytes !== totalBytes) throw new CallError(502, "the response is incomplete");
}

/**
 * Streams the chunks into a blob, which the browser can spill to disk. With `new Blob`, a newly started Chromium runs
 * out of space at 500 MB.
 */
async function blobOf(chunks: AsyncGenerator<Uint8Array, void, undefined>): Promise<Blob> {
  // `blob()` replaces the stream's error with one of its own.
  let failure: unknown = new CallError(507, "the browser has no space for it. Use keelson snapshot save.");
  const stream = new ReadableStream<Uint8Array>({
    async pull(controller) {
      try {
        const { done, value } = await chunks.next();
        if (done) controller.close();
        else controller.enqueue(value);
      } catch (error) {
        failure = error;
        controller.error(error);
      }
    },
  });
  try {
    return await new Response(stream).blob();
  } catch {
    void chunks.return();
    throw failure;
  }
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
