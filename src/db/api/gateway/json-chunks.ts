// A streaming converter from protobuf's bytes to the gateway's JSON, so that a large response never exists as one
// message or string.
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { assert, encodeText } from "../../../base/index.ts";

/** A chunk ends with the field that reaches this length. */
const CHUNK_CHARACTERS = 131_072;
/** A larger value is split, because a socket reports progress only when a whole write is done. */
const CHUNK_CHARACTERS_MAX = 2 * CHUNK_CHARACTERS;

/**
 * The same text as toJsonText, in chunks. The input must be one message from our own encoders: the elements of a list
 * are adjacent.
 */
export function* jsonChunks(schema: DescMessage, chunks: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  const text = { pending: "" };
  yield* writeMessage(schema, { bytes: new Cursor(chunks), end: Number.POSITIVE_INFINITY, text });
  yield* takeChunks(text);
}

/** Encodes the pending text, so that a response that waits for its client does not also keep the string. */
function takeChunks(text: Source["text"]): readonly Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < text.pending.length; at += CHUNK_CHARACTERS_MAX)
    chunks.push(encodeText(text.pending.slice(at, at + CHUNK_CHARACTERS_MAX)));
  text.pending = "";
  return chunks;
}

interface Source {
  readonly bytes: Cursor;
  /** The end of the message. */
  readonly end: number;
  /** Written, but not yielded yet. */
  readonly text: { pending: string };
}

function* writeMessage(schema: DescMessage, { bytes, end, text }: Source): Generator<Uint8Array, void, undefined> {
  let previousField: DescField | undefined;
  text.pending += "{";
  while (bytes.position < end && !bytes.isAtEnd) {
    const number = Number(bytes.varint()) >>> 3;
    const field = schema.fields.find((one) => one.number === number);
    assert(field !== undefined, "every field of a response is in its schema");
    if (field === previousField) text.pending += ",";
    else
      text.pending += `${fieldTerminator(previousField, ",")}"${field.name}":${field.fieldKind === "list" ? "[" : ""}`;
    if (field.message === undefined) text.pending += scalarText(field, bytes);
    else {
      const length = Number(bytes.varint());
      yield* writeMessage(field.message, { bytes, end: bytes.position + length, text });
    }
    previousField = field;
    if (text.pending.length >= CHUNK_CHARACTERS) yield* takeChunks(text);
  }
  text.pending += `${fieldTerminator(previousField, "")}}`;
}

function fieldTerminator(field: DescField | undefined, separator: string): string {
  return field === undefined ? "" : `${field.fieldKind === "list" ? "]" : ""}${separator}`;
}

function scalarText(field: DescField, bytes: Cursor): string {
  if (field.enum !== undefined) return `"${field.enum.value[Number(bytes.varint())]?.name}"`;
  switch (field.scalar) {
    case ScalarType.BYTES:
      return `"${bytes.take(Number(bytes.varint())).toString("base64")}"`;
    case ScalarType.STRING:
      return JSON.stringify(bytes.take(Number(bytes.varint())).toString());
    case ScalarType.BOOL:
      return String(bytes.varint() !== 0n);
    case ScalarType.INT64:
      return `"${BigInt.asIntN(64, bytes.varint())}"`;
    case ScalarType.UINT64:
      return `"${bytes.varint()}"`;
    default:
      throw new Error(`${field} cannot be encoded as JSON`);
  }
}

/** Reads chunks as if they were one array. */
class Cursor {
  private readonly chunks: Iterator<Uint8Array>;
  private chunk: Uint8Array = new Uint8Array(0);
  private offset = 0;
  /** Bytes read so far. */
  position = 0;

  constructor(chunks: Iterable<Uint8Array>) {
    this.chunks = chunks[Symbol.iterator]();
  }

  get isAtEnd(): boolean {
    while (this.offset === this.chunk.length) {
      const next = this.chunks.next();
      if (next.done === true) return true;
      this.chunk = next.value;
      this.offset = 0;
    }
    return false;
  }

  varint(): bigint {
    let [value, scale] = [0, 1];
    for (let bytes = 1; bytes <= 7; bytes++, scale *= 128) {
      const byte = this.byte();
      value += (byte & 127) * scale;
      if (byte < 128) return BigInt(value);
    }
    let long = BigInt(value);
    for (let shift = 49n; ; shift += 7n) {
      const byte = this.byte();
      long |= BigInt(byte & 127) << shift;
      if (byte < 128) return BigInt.asUintN(64, long);
    }
  }

  take(length: number): Buffer {
    const parts: Uint8Array[] = [];
    for (let left = length; left > 0 && !this.isAtEnd;) {
      const part = this.chunk.subarray(this.offset, this.offset + left);
      parts.push(part);
      left -= part.length;
      this.offset += part.length;
    }
    this.position += length;
    const [first] = parts;
    if (parts.length === 1 && first !== undefined) return Buffer.from(first.buffer, first.byteOffset, first.length);
    return Buffer.concat(parts);
  }

  private byte(): number {
    assert(!this.isAtEnd, "a protobuf message must not end in the middle of a field");
    this.position++;
    return this.chunk[this.offset++] ?? 0;
  }
}
