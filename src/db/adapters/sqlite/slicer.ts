// Splits the result of SQLite's `group_concat` into its parts, without copying them.

const EMPTY = new Uint8Array(0);

export class Slicer {
  // Creating views of the buffer directly is faster than calling `subarray`.
  private readonly buffer: ArrayBufferLike;
  private readonly end: number;
  private offset: number;

  /** `joined` is null if there are no parts. */
  constructor(joined: Uint8Array | null) {
    const { buffer, byteOffset, length } = joined ?? EMPTY;
    this.buffer = buffer;
    this.offset = byteOffset;
    this.end = byteOffset + length;
  }

  /** Whether the lengths of the parts so far add up to exactly the length of the input. */
  get isConsumed(): boolean {
    return this.offset === this.end;
  }

  /** Returns the next part, or an empty array if the input is too short. */
  take(length: number): Uint8Array {
    const start = this.offset;
    this.offset += length;
    return this.offset <= this.end ? new Uint8Array(this.buffer, start, length) : EMPTY;
  }
}
