// Encodes flat binary records: sequences of little-endian numbers, strings and byte strings, without field names.
import { assert } from "./assert.ts";
import { concatBytes, setUint64, viewOf } from "./bytes.ts";
import { encodeText } from "./utf8.ts";

/**
 * How a format writes the length of a byte string, a text or a list: "varint" takes one byte up to 127, "uint32" always
 * four.
 */
export type LengthEncoding = "varint" | "uint32";

/** Memory is allocated in blocks that grow up to about this size. */
const BLOCK_BYTES_MAX = 64 * 1024;
/** Byte strings of at least this length are cheaper to send as a separate piece than to copy. */
const SHARED_BYTES_MIN = 8 * 1024;

/** Builds records one after another. `finish` or `take` returns the current record and starts the next one. */
export class ByteWriter {
  private readonly lengths: LengthEncoding;
  private block: Uint8Array;
  private view: DataView;
  /** The current record consists of `pieces`, followed by the bytes of `block` between `from` and `at`. */
  private pieces: Uint8Array[] = [];
  private piecesBytes = 0;
  private from = 0;
  private at = 0;

  /** `blockBytes` is the initial block size. Make it large enough for a typical record, to avoid copying. */
  constructor(blockBytes: number, lengths: LengthEncoding = "varint") {
    this.lengths = lengths;
    this.block = new Uint8Array(blockBytes);
    this.view = viewOf(this.block);
  }

  /** Bytes since the last `take`. */
  get length(): number {
    return this.piecesBytes + this.at - this.from;
  }

  uint8(value: number): void {
    this.reserve(1);
    this.block[this.at++] = value;
  }

  boolean(value: boolean): void {
    this.uint8(value ? 1 : 0);
  }

  /** Writes whether the value is present, and then lets `write` write it. */
  optional<Value>(value: Value | undefined, write: (value: Value) => void): void {
    this.boolean(value !== undefined);
    if (value !== undefined) write(value);
  }

  /** Writes an integer from 0 to 2^53 - 1. Values below 128 take one byte. */
  varint(value: number): void {
    assert(value >= 0, "a varint is not negative");
    this.reserve(8);
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.block[this.at++] = (rest % 128) | 128;
    this.block[this.at++] = rest;
  }

  uint32(value: number): void {
    this.reserve(4);
    this.view.setUint32(this.at, value, true);
    this.at += 4;
  }

  /** An integer from 0 to 2^53 - 1 in 8 bytes. */
  uint64(value: number): void {
    this.reserve(8);
    setUint64(this.view, this.at, value);
    this.at += 8;
  }

  /** 64 bits of a signed or unsigned integer. */
  int64(value: bigint): void {
    this.reserve(8);
    this.view.setBigUint64(this.at, BigInt.asUintN(64, value), true);
    this.at += 8;
  }

  /** Writes any number without loss of precision. */
  float64(value: number): void {
    this.reserve(8);
    this.view.setFloat64(this.at, value, true);
    this.at += 8;
  }

  /** The length of a list, whose elements follow. */
  count(value: number): void {
    if (this.lengths === "varint") this.varint(value);
    else this.uint32(value);
  }

  bytes(value: Uint8Array): void {
    this.count(value.length);
    this.reserve(value.length);
    this.block.set(value, this.at);
    this.at += value.length;
  }

  /** Writes the same as `bytes`, but doesn't copy a long value: it must not change until the record has been sent. */
  sharedBytes(value: Uint8Array): void {
    if (value.length < SHARED_BYTES_MIN) return this.bytes(value);
    this.count(value.length);
    this.endPiece();
    this.pieces.push(value);
    this.piecesBytes += value.length;
  }

  text(value: string): void {
    this.bytes(encodeText(value));
  }

  /** Reserves `length` bytes and returns them, to be filled in before the record is sent. */
  skip(length: number): Uint8Array {
    this.reserve(length);
    this.at += length;
    return this.block.subarray(this.at - length, this.at);
  }

  /** Yields the current record from byte offset `position` onwards, in pieces. */
  *since(position: number): Generator<Uint8Array, void, undefined> {
    let end = 0;
    for (const piece of this.pieces) {
      end += piece.length;
      if (end > position) yield piece.subarray(Math.max(0, piece.length - (end - position)));
    }
    if (this.at > this.from) yield this.block.subarray(Math.max(this.from, this.from + position - end), this.at);
  }

  /** Ends the current record, and returns it as pieces that must be sent in order. */
  take(): readonly Uint8Array[] {
    this.endPiece();
    const pieces = this.pieces;
    this.pieces = [];
    this.piecesBytes = 0;
    return pieces;
  }

  /** Ends the current record, and returns it as a single array. */
  finish(): Uint8Array {
    if (this.pieces.length > 0) return concatBytes(this.take());
    const record = this.block.subarray(this.from, this.at);
    this.from = this.at;
    return record;
  }

  private endPiece(): void {
    if (this.at > this.from) {
      this.pieces.push(this.block.subarray(this.from, this.at));
      this.piecesBytes += this.at - this.from;
    }
    this.from = this.at;
  }

  private reserve(length: number): void {
    if (this.at + length > this.block.length) this.beginBlock(length);
  }

  private beginBlock(bytesMin: number): void {
    this.endPiece();
    this.block = new Uint8Array(bytesMin + Math.min(2 * this.block.length, BLOCK_BYTES_MAX));
    this.view = viewOf(this.block);
    this.from = 0;
    this.at = 0;
  }
}
