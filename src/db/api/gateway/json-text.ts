// The gateway's JSON form of messages: field names as in the .proto files, and no fields with default values.
import {
  create,
  type DescField,
  type DescMessage,
  fromJson,
  type JsonValue,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
} from "@bufbuild/protobuf";
import { isReflectList, isReflectMessage, type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import { messageOf } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { exceedsDepth } from "./json-scanner.ts";

/** A number with so many digits may not fit into a double. */
const LONG_NUMBER = /(?<!\d)\d{16}/;
/**
 * A 64-bit number has 20 digits. The library converts a string before it checks the range, which takes a second for a
 * few megabytes.
 */
const NUMBER_CHARACTERS_MAX = 1000;
/** Deeper than any valid transaction; each nested transaction takes three levels. */
const DEPTH_MAX = 700;

/**
 * Decodes a JSON request. Empty input or `null` is an empty message. Unknown fields are ignored, but unknown enum names
 * are rejected. Throws RpcError for invalid input.
 */
export function fromJsonText<Schema extends DescMessage>(schema: Schema, text: string): MessageShape<Schema> {
  if (exceedsDepth(text, DEPTH_MAX))
    throw new RpcError("invalid-argument", `the JSON is nested deeper than ${DEPTH_MAX}`);
  try {
    const value = text.trim() === "" ? {} : (parseJson(text) ?? {});
    return fromJson(schema, withKnownFields(schema, value), { recursionLimit: DEPTH_MAX });
  } catch (error) {
    throw new RpcError("invalid-argument", messageOf(error));
  }
}

export function toJsonText<Schema extends DescMessage>(schema: Schema, message: MessageInitShape<Schema>): string {
  return JSON.stringify(messageToJson(reflect(schema, create(schema, message))));
}

/**
 * Converts a message to JSON. Replaces the library's toJson, which blocks the event loop for a second to encode a
 * megabyte as base64.
 */
function messageToJson(message: ReflectMessage): JsonValue {
  const json: Record<string, JsonValue> = {};
  for (const field of message.sortedFields) {
    if (!message.isSet(field)) continue;
    const value = message.get(field);
    json[field.name] = isReflectList(value)
      ? Array.from(value, (item) => valueJson(field, item))
      : valueJson(field, value);
  }
  return json;
}

function valueJson(field: DescField, value: unknown): JsonValue {
  if (isReflectMessage(value)) return messageToJson(value);
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.length).toString("base64");
  if (typeof value === "bigint") return value.toString();
  if (typeof value === "number") return field.enum?.value[value]?.name ?? value;
  if (typeof value === "string" || typeof value === "boolean") return value;
  throw new Error(`${field} cannot be encoded as JSON`);
}

function parseJson(text: string): JsonValue {
  return (LONG_NUMBER.test(text) ? JSON.parse(text, keepLongNumber) : JSON.parse(text)) as JsonValue;
}

/** Lease ids have 63 bits, and clients write them as JSON numbers. As strings they stay exact. */
function keepLongNumber(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  const source = context?.source;
  if (typeof value !== "number" || Number.isSafeInteger(value) || source === undefined) return value;
  return /^-?\d+$/.test(source) ? source : value;
}

/**
 * Drops unknown fields: the library's own option for that would also read unknown enum names as zero. It also drops
 * fields that are null, which the library would count as the chosen member of a oneof.
 */
function withKnownFields(schema: DescMessage, value: JsonValue): JsonValue {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, inner]) => {
      const field = schema.fields.find((one) => one.name === name || one.jsonName === name);
      return field === undefined || inner === null ? [] : [[name, sanitizeFieldValue(field, inner)]];
    }),
  );
}

function sanitizeFieldValue(field: DescField, value: JsonValue): JsonValue {
  const { message } = field;
  const isLong = field.scalar === ScalarType.INT64 || field.scalar === ScalarType.UINT64;
  if (isLong && typeof value === "string" && value.length > NUMBER_CHARACTERS_MAX)
    throw new Error(`cannot decode ${field} from JSON: a number of ${value.length} characters is too long`);
  if (message === undefined) return value;
  if (field.fieldKind === "list" && Array.isArray(value)) return value.map((one) => withKnownFields(message, one));
  return withKnownFields(message, value);
}
