// A protobuf codec for the tables of messages.ts. It encodes exactly the given fields, zeros too, and decodes unknown
// fields as well.
import { type AnyMessage, type AnyValue, fieldsOf, isMessage, type Message, type MessageName } from "./messages.ts";

/** The bytes of a message. Fields that are given are written even when they are zero. */
export function encode<Name extends MessageName>(name: Name, message: Message<Name>): Buffer {
  return Buffer.concat(parts(name, message as AnyMessage));
}

/**
 * Decodes a message. A field that the table lacks is named by its number ("#12"). Throws RangeError on truncated input.
 */
export function decode<Name extends MessageName>(name: Name, bytes: Uint8Array): Message<Name> {
  return decodeAny(name, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)) as Message<Name>;
}

function parts(name: string, message: AnyMessage): Buffer[] {
  const fields = fieldsOf(name);
  return Object.entries(message).flatMap(([fieldName, value]) => {
    const field = fields[fieldName];
    if (field === undefined) throw new RangeError(`${name} has no field ${fieldName}`);
    const [number, kind] = field;
    const values = Array.isArray(value) ? (value as readonly AnyValue[]) : [value];
    return values.flatMap((one) => encodeField(number, kind, one as AnyValue));
  });
}

function encodeField(number: number, kind: string, value: AnyValue): Buffer[] {
  if (isMessage(kind)) return delimited(number, Buffer.concat(parts(kind, value as AnyMessage)));
  if (kind === "bytes") return delimited(number, Buffer.from(value as string, "latin1"));
  if (kind === "string") return delimited(number, Buffer.from(value as string, "utf8"));
  return [varint(number << 3), varint(typeof value === "bigint" ? value : Number(value))];
}

function delimited(number: number, bytes: Buffer): Buffer[] {
  return [varint((number << 3) | 2), varint(bytes.length), bytes];
}

/** A varint: base-128 digits, the lowest first. Negative numbers take 64 bits of two's complement. */
function varint(value: number | bigint): Buffer {
  const digits: number[] = [];
  if (typeof value === "number" && value >= 0 && value < 2 ** 31) {
    let rest = value;
    for (; rest > 127; rest >>>= 7) digits.push((rest & 127) | 128);
    digits.push(rest);
  } else {
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest > 127n; rest >>= 7n) digits.push(Number(rest & 127n) | 128);
    digits.push(Number(rest));
  }
  return Buffer.from(digits);
}

function decodeAny(name: string, bytes: Buffer): AnyMessage {
  const byNumber = new Map(
    Object.entries(fieldsOf(name)).map(([fieldName, field]) => [field[0], { fieldName, field }]),
  );
  const message: Record<string, AnyValue> = {};
  const cursor = { at: 0 };
  while (cursor.at < bytes.length) {
    const tag = Number(readVarint(bytes, cursor));
    const raw = readRaw(bytes, cursor, tag & 7);
    const known = byNumber.get(tag >>> 3);
    if (known === undefined) {
      message[`#${tag >>> 3}`] = typeof raw === "bigint" ? raw : raw.toString("latin1");
    } else if (known.field[2] === "repeated") {
      const list = (message[known.fieldName] ?? []) as readonly AnyValue[];
      message[known.fieldName] = [...list, ...valuesOf(known.field[1], raw)];
    } else {
      message[known.fieldName] = decodedValue(known.field[1], raw);
    }
  }
  return message;
}

function readVarint(bytes: Buffer, cursor: { at: number }): bigint {
  let value = 0n;
  for (let shift = 0n; ; shift += 7n) {
    const digit = bytes[cursor.at++];
    if (digit === undefined) throw new RangeError("the message is truncated inside a varint");
    value |= BigInt(digit & 127) << shift;
    if (digit < 128) return value;
  }
}

function readRaw(bytes: Buffer, cursor: { at: number }, wireType: number): bigint | Buffer {
  if (wireType === 0) return readVarint(bytes, cursor);
  if (wireType !== 2) throw new RangeError(`unsupported wire type ${wireType}`);
  const length = Number(readVarint(bytes, cursor));
  const end = cursor.at + length;
  if (end > bytes.length) throw new RangeError("the message is truncated inside a field");
  const part = bytes.subarray(cursor.at, end);
  cursor.at = end;
  return part;
}

/** The values of a repeated field: numbers may be packed into one field. */
function valuesOf(kind: string, raw: bigint | Buffer): AnyValue[] {
  if (typeof raw === "bigint" || isMessage(kind) || kind === "bytes" || kind === "string")
    return [decodedValue(kind, raw)];
  const cursor = { at: 0 };
  const values: AnyValue[] = [];
  while (cursor.at < raw.length) values.push(decodedValue(kind, readVarint(raw, cursor)));
  return values;
}

function decodedValue(kind: string, raw: bigint | Buffer): AnyValue {
  if (typeof raw !== "bigint") {
    if (isMessage(kind)) return decodeAny(kind, raw);
    return raw.toString(kind === "string" ? "utf8" : "latin1");
  }
  if (kind === "bool") return raw !== 0n;
  const number = kind === "uint64" ? raw : BigInt.asIntN(64, raw);
  return number >= BigInt(Number.MIN_SAFE_INTEGER) && number <= BigInt(Number.MAX_SAFE_INTEGER)
    ? Number(number)
    : number;
}
