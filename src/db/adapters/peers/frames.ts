// The framing of peer connections: the body's length (4 bytes), a CRC-32 of the length and the body (4), and the body.
//
// Files use CRC-32C, but frames use CRC-32, which every version of Node computes natively.
import { crc32 } from "node:zlib";
import { ByteWriter, viewOf } from "../../../base/index.ts";

/** The length and the checksum. */
export const FRAME_OVERHEAD_BYTES = 8;
const SMALL_FRAME_BYTES = 256;
const BLOCK_BYTES = 64 * 1024;
/** Far above the largest request (etcd: 1.5 MiB) and the largest message of Raft. */
export const FRAME_BYTES_MAX = 64 * 1024 * 1024;

/** Encodes a single small frame. */
export function encodeFrame(write: (bytes: ByteWriter) => void): Buffer {
  const frames = new PeerFrameWriter(SMALL_FRAME_BYTES);
  frames.add(write);
  return Buffer.concat(frames.take());
}

/** The body of a frame that `encodeFrame` has returned. */
export function bodyOf(frame: Buffer): Buffer {
  return frame.subarray(FRAME_OVERHEAD_BYTES);
}

/** Collects frames for one write to a socket. */
export class PeerFrameWriter {
  private readonly bytes: ByteWriter;

  /** `blockBytes`: memory is allocated in blocks of this size. */
  constructor(blockBytes = BLOCK_BYTES) {
    this.bytes = new ByteWriter(blockBytes, "uint32");
  }

  get length(): number {
    return this.bytes.length;
  }

  /** Adds a frame with the body that `write` writes; returns the body's length. */
  add(write: (bytes: ByteWriter) => void): number {
    const bytes = this.bytes;
    const head = bytes.skip(FRAME_OVERHEAD_BYTES);
    const start = bytes.length;
    write(bytes);
    const length = bytes.length - start;
    setUint32(head, 0, length);
    let crc = crc32(head.subarray(0, 4));
    for (const part of bytes.since(start)) crc = crc32(part, crc);
    setUint32(head, 4, crc);
    return length;
  }

  /** The frames since the last `take`, as buffers to send in this order. */
  take(): readonly Uint8Array[] {
    return this.bytes.take();
  }
}

/** Splits a byte stream into frames, whatever its chunk boundaries. Stops at the first invalid frame. */
export class PeerFrameReader {
  private bodyBytesMax: number;
  private bufferedChunks: Uint8Array[] = [];
  private bufferedBytes = 0;
  /** The number of buffered bytes that parsing needs to continue. */
  private neededBytes = FRAME_OVERHEAD_BYTES;
  private protocolError: string | undefined;

  constructor({ bodyBytesMax = FRAME_BYTES_MAX }: { readonly bodyBytesMax?: number } = {}) {
    this.bodyBytesMax = bodyBytesMax;
  }

  /** The protocol error, if there was one. The caller must then close the connection. */
  get wrong(): string | undefined {
    return this.protocolError;
  }

  /** The buffered bytes of an incomplete frame. */
  get unfinishedBytes(): number {
    return this.bufferedBytes;
  }

  /** Changes the maximum length of a body. */
  setBodyLimit(bodyBytesMax: number): void {
    this.bodyBytesMax = bodyBytesMax;
  }

  /** Consumes a chunk, which must not be modified afterwards. Returns the bodies of the frames that it completes. */
  push(chunk: Uint8Array): readonly Uint8Array[] {
    if (this.protocolError !== undefined) return [];
    this.bufferedChunks.push(chunk);
    this.bufferedBytes += chunk.length;
    if (this.bufferedBytes < this.neededBytes) return [];
    const bytes = this.bufferedChunks.length === 1 ? chunk : Buffer.concat(this.bufferedChunks);
    const bodies: Uint8Array[] = [];
    const end = this.extractFrames(bytes, bodies);
    this.bufferedChunks = end < bytes.length ? [bytes.subarray(end)] : [];
    this.bufferedBytes = bytes.length - end;
    return bodies;
  }

  /** Adds the complete frames to `bodies`, and returns the offset after the last one. */
  private extractFrames(bytes: Uint8Array, bodies: Uint8Array[]): number {
    const view = viewOf(bytes);
    let at = 0;
    for (;;) {
      this.neededBytes = FRAME_OVERHEAD_BYTES;
      if (bytes.length - at < FRAME_OVERHEAD_BYTES) return at;
      const length = view.getUint32(at, true);
      if (length > this.bodyBytesMax)
        return this.fail(`received a frame of ${length} bytes; at most ${this.bodyBytesMax} are allowed`, at);
      this.neededBytes = FRAME_OVERHEAD_BYTES + length;
      if (bytes.length - at < this.neededBytes) return at;
      const body = bytes.subarray(at + FRAME_OVERHEAD_BYTES, at + this.neededBytes);
      const crc = crc32(body, crc32(bytes.subarray(at, at + 4)));
      if (crc !== view.getUint32(at + 4, true)) return this.fail("the checksum of a frame is wrong", at);
      bodies.push(body);
      at += this.neededBytes;
    }
  }

  private fail(wrong: string, at: number): number {
    this.protocolError = wrong;
    return at;
  }
}

function setUint32(bytes: Uint8Array, at: number, value: number): void {
  for (let byte = 0; byte < 4; byte++) bytes[at + byte] = value >>> (8 * byte);
}
