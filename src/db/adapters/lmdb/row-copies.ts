// Copies what lmdb lends for a moment: each by itself, or during a range many into one piece of memory.
import { Slab } from "../../../base/index.ts";

/** lmdb-js's codec for keys and for values. To allocate memory for every key and every value takes more time than reading them. */
export class RowCopies {
  private readonly slab = new Slab();
  private isRange = false;

  readonly values = {
    encode: (value: Uint8Array): Uint8Array => value,
    /** `length` is a property of lmdb's buffer, which is longer. */
    decode: (bytes: Uint8Array): Uint8Array => this.copy(bytes, 0, bytes.length),
  };

  readonly keys = {
    writeKey: (key: Uint8Array, target: Uint8Array, start: number): number => {
      target.set(key, start);
      return start + key.length;
    },
    readKey: (source: Uint8Array, start: number, end: number): Uint8Array => this.copy(source, start, end),
  };

  /** While `read` runs, copies share memory: for rows that are used together and let go together. */
  together<Result>(read: () => Result): Result {
    this.isRange = true;
    try {
      return read();
    } finally {
      this.isRange = false;
    }
  }

  private copy(source: Uint8Array, start: number, end: number): Uint8Array {
    const copy = this.isRange ? this.slab.allocate(end - start) : new Uint8Array(end - start);
    copy.set(source.subarray(start, end));
    return copy;
  }
}
