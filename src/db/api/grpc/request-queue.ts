// The encoded messages of a streaming call, in order of arrival, for a handler that reads them one by one.
import { PREFIX_BYTES } from "../../../protocol/http2/index.ts";

/** The limit on queued bytes, as measured on the wire. A call that exceeds it fails. */
const QUEUED_BYTES_MAX = 4_194_304;
/** The approximate memory of an empty Uint8Array. */
const MESSAGE_OVERHEAD_BYTES = 200;

export class RequestQueue implements AsyncIterable<Uint8Array> {
  private queue: Uint8Array[] = [];
  private messages = 0;
  private bytes = 0;
  private ended = false;
  private wake: (() => void) | undefined;

  /** The memory that the queued messages use. */
  get heldBytes(): number {
    return this.bytes + this.messages * MESSAGE_OVERHEAD_BYTES;
  }

  /** Returns false if the queue is full. */
  push(message: Uint8Array): boolean {
    // Prefixes count, so that empty messages fill the queue, too.
    if (this.bytes + message.length + this.messages * PREFIX_BYTES > QUEUED_BYTES_MAX) return false;
    this.queue.push(message);
    this.messages++;
    this.bytes += message.length;
    this.wake?.();
    return true;
  }

  /** No more messages follow. */
  end(): void {
    this.ended = true;
    this.wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    while (this.messages > 0 || !this.ended) {
      if (this.messages === 0) {
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
        this.wake = undefined;
      }
      // Reversed, because `shift` copies a long array.
      const batch = this.queue.reverse();
      this.queue = [];
      for (let message = batch.pop(); message !== undefined; message = batch.pop()) {
        this.messages--;
        this.bytes -= message.length;
        yield message;
      }
    }
  }
}
