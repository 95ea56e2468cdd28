// Decodes records written by ByteWriter. It never throws, so it is safe for untrusted input.
import type { LengthEncoding } from "./byte-writer.ts";
import { isSameBytes, uint64, viewOf } from "./bytes.ts";
import { decodeText, encodeText } from "./utf8.ts";

const NO_BYTES = new Uint8Array(0);

/** After the first decoding error, every read returns zero or an empty value, and `wrong` describes the error. */
export class ByteReader {
  private readonly lengths: LengthEncoding;
  private readonly input: Uint8Array;
  /** Created lazily, because creating a DataView takes as long as decoding an entire put. */
  private view: DataView | undefined;
  private at = 0;
  private firstError: string | undefined;

  constructor(bytes: Uint8Array, lengths: LengthEncoding = "varint") {
    this.lengths = lengths;
    this.input = bytes;
  }

  get wrong(): string | undefined {
    return this.firstError;
  }

  /** The number of unread bytes, or 0 after an error. */
  get remainingBytes(): number {
    return this.input.length - this.at;
  }

  /** Whether the entire input has been read without an error. */
  get isFullyRead(): boolean {
    return this.firstError === undefined && this.remainingBytes === 0;
  }

  /** Marks the input as invalid and skips the rest of it. Only the first error is kept. */
  fail(reason: string): 0 {
    this.firstError ??= reason;
    this.at = this.input.length;
    return 0;
  }

  skip(length: number): void {
    this.take(length);
  }

  uint8(): number {
    return this.take(1) ? (this.input[this.at - 1] ?? 0) : 0;
  }

  boolean(): boolean {
    const value = this.uint8();
    if (value > 1) this.fail("a boolean is neither 0 nor 1");
    return value === 1;
  }

  /** Reads what ByteWriter.optional has written. */
  optional<Value>(read: () => Value): Value | undefined {
    return this.boolean() ? read() : undefined;
  }

  varint(): number {
    let value = 0;
    for (let scale = 1; scale < 2 ** 56; scale *= 128) {
      const byte = this.uint8();
      value += (byte & 127) * scale;
      if (byte < 128) return this.checkSafeInteger(value);
    }
    return this.fail("a varint is too long");
  }

  uint32(): number {
    return this.take(4) ? this.dataView.getUint32(this.at - 4, true) : 0;
  }

  /** An integer from 0 to 2^53 - 1. */
  uint64(): number {
    return this.take(8) ? this.checkSafeInteger(uint64(this.dataView, this.at - 8)) : 0;
  }

  int64(): bigint {
    return this.take(8) ? this.dataView.getBigInt64(this.at - 8, true) : 0n;
  }

  uint64AsBigInt(): bigint {
    return BigInt.asUintN(64, this.int64());
  }

  /** Reads any double, including NaN and the infinities. */
  float64(): number {
    return this.take(8) ? this.dataView.getFloat64(this.at - 8, true) : 0;
  }

  /** A float64 that is finite. */
  finite(): number {
    const value = this.float64();
    return Number.isFinite(value) ? value : this.fail("a number is not finite");
  }

  /** A float64 that is an integer from 0 to 2^53 - 1. */
  integer(): number {
    const value = this.checkSafeInteger(this.float64());
    // Convert to a small integer. V8 would box a double in each entry and message, and doubles are slow as indexes.
    return value < 2 ** 31 ? value | 0 : value;
  }

  /** A view of the record, not a copy. */
  bytes(): Uint8Array {
    const length = this.count();
    return this.take(length) ? this.input.subarray(this.at - length, this.at) : NO_BYTES;
  }

  text(): string {
    const bytes = this.bytes();
    const text = decodeText(bytes);
    if (!isSameBytes(encodeText(text), bytes)) this.fail("a string is not UTF-8");
    return text;
  }

  /** Reads one byte as an index into `values`. */
  oneOf<Value>(values: readonly [Value, ...Value[]]): Value {
    const value = values[this.uint8()];
    if (value === undefined) this.fail("an enum value is out of range");
    return value ?? values[0];
  }

  /** Reads a length-prefixed list. An excessive length fails at the end of the input, without a large allocation. */
  list<Element>(element: (index: number) => Element): Element[] {
    const count = this.count();
    const elements: Element[] = [];
    while (elements.length < count && this.firstError === undefined) elements.push(element(elements.length));
    return elements;
  }

  private get dataView(): DataView {
    this.view ??= viewOf(this.input);
    return this.view;
  }

  private count(): number {
    return this.lengths === "varint" ? this.varint() : this.uint32();
  }

  private take(length: number): boolean {
    this.at += length;
    if (this.at <= this.input.length) return true;
    this.fail("the data ends too early");
    return false;
  }

  private checkSafeInteger(value: number): number {
    return Number.isSafeInteger(value) && value >= 0
      ? value
      : this.fail("an integer is negative, fractional or too large");
  }
}
