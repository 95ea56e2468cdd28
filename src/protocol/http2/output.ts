// Output for a socket: small frames are collected in blocks, large payloads aren't copied.
import { FRAME_HEAD_BYTES } from "./frames.ts";

/** Larger payloads aren't copied. */
const COPIED_BYTES_MAX = 4096;
const FIRST_BLOCK_BYTES = 2048;
const BLOCK_BYTES_MAX = 65_536;

/** Frames to be written, in order. */
export class Output {
  private readyChunks: Uint8Array[] = [];
  private block: Uint8Array = new Uint8Array(0);
  private end = 0;
  private begin = 0;
  private _bytes = 0;

  /** The number of buffered bytes that `take` has not returned yet. */
  get bytes(): number {
    return this._bytes;
  }

  frame(type: number, { flags, stream }: { flags: number; stream: number }, payload: Uint8Array): void {
    this.head(type, { flags, stream, length: payload.length });
    this.append(payload);
  }

  /** Writes a frame header. The caller must append `length` bytes of payload next. */
  head(type: number, { flags, stream, length }: { flags: number; stream: number; length: number }): void {
    this.reserve(FRAME_HEAD_BYTES);
    const block = this.block;
    const at = this.end;
    block[at] = length >>> 16;
    block[at + 1] = length >>> 8;
    block[at + 2] = length;
    block[at + 3] = type;
    block[at + 4] = flags;
    block[at + 5] = stream >>> 24;
    block[at + 6] = stream >>> 16;
    block[at + 7] = stream >>> 8;
    block[at + 8] = stream;
    this.end = at + FRAME_HEAD_BYTES;
    this._bytes += FRAME_HEAD_BYTES;
  }

  append(payload: Uint8Array): void {
    if (payload.length > COPIED_BYTES_MAX) {
      this.closeBlock();
      this.readyChunks.push(payload);
    } else {
      this.reserve(payload.length);
      this.block.set(payload, this.end);
      this.end += payload.length;
    }
    this._bytes += payload.length;
  }

  /** Removes and returns all buffered output, in order. */
  take(): readonly Uint8Array[] {
    this.closeBlock();
    const taken = this.readyChunks;
    this.readyChunks = [];
    this._bytes = 0;
    return taken;
  }

  /** Call this when the result of `take` has been written, so that its memory can be reused. */
  written(): void {
    if (this._bytes > 0) return;
    this.begin = 0;
    this.end = 0;
  }

  private reserve(bytes: number): void {
    if (this.end + bytes <= this.block.length) return;
    const size = Math.min(BLOCK_BYTES_MAX, Math.max(FIRST_BLOCK_BYTES, 2 * this.block.length));
    this.closeBlock();
    this.block = new Uint8Array(Math.max(size, bytes));
    this.begin = 0;
    this.end = 0;
  }

  /** Moves the filled part of the block to the output list. Later frames use the rest of the block. */
  private closeBlock(): void {
    if (this.end > this.begin) this.readyChunks.push(this.block.subarray(this.begin, this.end));
    this.begin = this.end;
  }
}
