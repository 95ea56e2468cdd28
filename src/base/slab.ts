// A slab allocator for byte arrays. Allocating each array separately costs ten times as much in malloc calls and
// garbage collection.

const BLOCK_BYTES = 32 * 1024;

/** A block is freed with the last array in it, so a slab suits arrays that are dropped at about the same time. */
export class Slab {
  private block = new ArrayBuffer(0);
  private at = 0;

  /** Returns a zero-filled array of `length` bytes. Memory is never reused. */
  allocate(length: number): Uint8Array {
    if (length > BLOCK_BYTES / 8) return new Uint8Array(length);
    if (this.at + length > this.block.byteLength) {
      this.block = new ArrayBuffer(BLOCK_BYTES);
      this.at = 0;
    }
    this.at += length;
    return new Uint8Array(this.block, this.at - length, length);
  }
}

/** Copies `bytes` if it is part of a larger buffer, so that a long-lived reference doesn't retain a whole block. */
export function copyIfShared(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
}
