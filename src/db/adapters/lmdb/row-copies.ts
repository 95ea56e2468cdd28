// Copies of the keys and values that lmdb returns in temporary buffers. The rows of a range share one allocation.
import { Slab } from "../../../base/index.ts";

/** Up to this length, a loop is faster than creating a view of the source. */
const LOOP_BYTES_MAX = 32;

/**
 * A codec for lmdb-js. An allocation per key and per value costs more than reading them, and would make ranges three
 * times as slow.
 */
export class RowCopies {
  private readonly slab = new Slab();
  private isShared = false;

  readonly values = {
    encode: (value: Uint8Array): Uint8Array => value,
    /** lmdb reuses a larger buffer, and sets its `length` property to the length of the value. */
    decode: (bytes: Uint8Array): Uint8Array => this.copy(bytes, 0, bytes.length),
  };

  readonly keys = {
    writeKey: (key: Uint8Array, target: Uint8Array, start: number): number => {
      target.set(key, start);
      return start + key.length;
    },
    readKey: (source: Uint8Array, start: number, end: number): Uint8Array => this.copy(source, start, end),
  };

  /**
   * While `read` runs, copies share memory. Use it for rows that are released together, because one row keeps the whole
   * block alive.
   */
  withSharedMemory<Result>(read: () => Result): Result {
    this.isShared = true;
    try {
      return read();
    } finally {
      this.isShared = false;
    }
  }

  private copy(source: Uint8Array, start: number, end: number): Uint8Array {
    const copy = this.isShared ? this.slab.allocate(end - start) : new Uint8Array(end - start);
    if (end - start <= LOOP_BYTES_MAX) for (let at = start; at < end; at++) copy[at - start] = source[at] as number;
    else copy.set(new Uint8Array(source.buffer, source.byteOffset + start, end - start));
    return copy;
  }
}
