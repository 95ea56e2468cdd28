// The decoder of requests, as strict as Go's.
//
// The protobuf library decodes a known field by its declared type, whatever its wire type, and accepts a nested message
// that is longer than its parent. Either would execute a different request from the one that was sent. So the bytes are
// checked first.
import { type DescField, type DescMessage, fromBinary, type MessageShape, ScalarType } from "@bufbuild/protobuf";

const VARINT = 0;
const FIXED64 = 1;
const DELIMITED = 2;
const GROUP = 3;
const GROUP_END = 4;
const FIXED32 = 5;

const VARINT_BYTES_MAX = 10;
/** Deeper than any valid transaction; each nested transaction takes two levels. */
const DEPTH_MAX = 1000;
const LENGTH_LIMIT = 2 ** 63;

interface Field {
  readonly name: string;
  readonly wireType: typeof VARINT | typeof DELIMITED;
  /** A repeated numeric field may also arrive packed. */
  readonly canBePacked: boolean;
  readonly shape: (() => Shape) | undefined;
}

interface Shape {
  readonly name: string;
  readonly fields: ReadonlyMap<number, Field>;
}

/** Computed lazily from the constant schemas, so members can share it. */
const shapes = new WeakMap<DescMessage, Shape>();

/** Throws an Error with the text of Go's decoder. */
export function decodeRequest<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  new WireCheck(bytes, Number.POSITIVE_INFINITY).message(shapeOf(schema), bytes.length, 0);
  return fromBinary(schema, bytes, { readUnknownFields: false, recursionLimit: DEPTH_MAX });
}

/**
 * Counts fields, known or not, at all levels. Stops above `fieldsMax`, or at malformed bytes, where `decodeRequest`
 * stops too.
 */
export function countFields(schema: DescMessage, bytes: Uint8Array, fieldsMax: number): number {
  const check = new WireCheck(bytes, fieldsMax);
  try {
    check.message(shapeOf(schema), bytes.length, 0);
  } catch {
    // `decodeRequest` reports malformed bytes
  }
  return check.fields;
}

function shapeOf(schema: DescMessage): Shape {
  const cached = shapes.get(schema);
  if (cached !== undefined) return cached;
  const shape = {
    name: schema.name,
    fields: new Map(schema.fields.map((field) => [field.number, fieldOf(field)])),
  };
  shapes.set(schema, shape);
  return shape;
}

/** etcd's messages have varints, enums, strings, bytes and messages, but no fixed-size fields. */
function fieldOf(field: DescField): Field {
  const { message } = field;
  const isDelimited = message !== undefined || field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES;
  return {
    name: field.name.replaceAll(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase()),
    wireType: isDelimited ? DELIMITED : VARINT,
    canBePacked: field.fieldKind === "list" && !isDelimited,
    shape: message === undefined ? undefined : () => shapeOf(message),
  };
}

/** Checks a message without decoding it. */
class WireCheck {
  private readonly bytes: Uint8Array;
  private at = 0;
  private readonly fieldsMax: number;
  fields = 0;

  constructor(bytes: Uint8Array, fieldsMax: number) {
    this.bytes = bytes;
    this.fieldsMax = fieldsMax;
  }

  message(shape: Shape, end: number, depth: number): void {
    if (depth > DEPTH_MAX) throw new Error(`proto: ${shape.name}: nested too deeply`);
    while (this.at < end) {
      this.count(1);
      const tag = this.varint(end);
      const wireType = tag % 8;
      const number = Math.floor(tag / 8);
      const field = shape.fields.get(number);
      if (wireType === GROUP_END) throw new Error(`proto: ${shape.name}: wiretype end group for non-group`);
      if (number === 0) throw new Error(`proto: ${shape.name}: illegal tag 0 (wire type ${wireType})`);
      if (field === undefined) this.skip(wireType, end, depth);
      else this.field(field, { wireType, end, depth });
    }
  }

  private field(field: Field, { wireType, end, depth }: { wireType: number; end: number; depth: number }): void {
    const isValidWireType = wireType === field.wireType || (field.canBePacked && wireType === DELIMITED);
    if (!isValidWireType) throw new Error(`proto: wrong wireType = ${wireType} for field ${field.name}`);
    const from = this.at;
    if (field.shape === undefined) this.skip(wireType, end, depth);
    else this.message(field.shape(), this.endOfDelimited(end), depth + 1);
    if (field.canBePacked && wireType === DELIMITED) this.count(this.at - from); // each byte may be an element
  }

  private count(fields: number): void {
    this.fields += fields;
    if (this.fields > this.fieldsMax) throw new Error("too many fields");
  }

  private skip(wireType: number, end: number, depth: number): void {
    if (wireType === VARINT) this.varint(end);
    else if (wireType === DELIMITED) this.at = this.endOfDelimited(end);
    else if (wireType === FIXED64) this.at += 8;
    else if (wireType === FIXED32) this.at += 4;
    else if (wireType === GROUP) this.skipGroup(end, depth + 1);
    else throw new Error(`proto: illegal wireType ${wireType}`);
    if (this.at > end) throw new Error("unexpected EOF");
  }

  private skipGroup(end: number, depth: number): void {
    if (depth > DEPTH_MAX) throw new Error("proto: groups nested too deeply");
    for (;;) {
      this.count(1);
      const wireType = this.varint(end) % 8;
      if (wireType === GROUP_END) return;
      this.skip(wireType, end, depth);
    }
  }

  private endOfDelimited(end: number): number {
    const length = this.varint(end);
    if (length >= LENGTH_LIMIT) throw new Error("proto: negative length found during unmarshaling");
    if (length > end - this.at) throw new Error("unexpected EOF");
    return this.at + length;
  }

  /** Reads a varint. Values above 2^53 lose precision. */
  private varint(end: number): number {
    let value = 0;
    let unit = 1;
    for (let count = 0; count < VARINT_BYTES_MAX; count++, unit *= 128) {
      if (this.at >= end) throw new Error("unexpected EOF");
      const byte = this.bytes[this.at++] ?? 0;
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
    throw new Error("proto: integer overflow");
  }
}
