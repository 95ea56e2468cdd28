// Protobuf encoding of KV requests. It is written by hand because these are the most frequent calls: the library takes
// 20 µs per put.
//
// The first argument of each writer call is the field number from proto/. Fields from 1000 on are Keelson's extensions.
// The writer omits zero and empty values, except in its `explicit` methods.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { MessageWriter } from "../../base/index.ts";
import type {
  CompareSchema,
  DeleteRangeRequestSchema,
  IncrementRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
  RequestOpSchema,
  TxnRequestSchema,
} from "../../protocol/etcd/proto/index.ts";

/** A generous upper bound on everything in a message except its byte strings: tags, lengths and numeric fields. */
const NUMBERS_BYTES_MAX = 160;

/** Returns a writer that is large enough for the given byte strings and all numeric fields. */
function writerFor(...strings: readonly (Uint8Array | undefined)[]): MessageWriter {
  const bytes = strings.reduce((sum, string) => sum + (string?.length ?? 0), NUMBERS_BYTES_MAX);
  return new MessageWriter(Buffer.allocUnsafe(bytes));
}

export function encodePutRequest(request: MessageInitShape<typeof PutRequestSchema>): Uint8Array {
  const { key = NO_BYTES, value = NO_BYTES } = request;
  const writer = writerFor(key, value);
  writer.bytes(1, key);
  writer.bytes(2, value);
  writer.int64(3, request.lease ?? 0n);
  writer.number(4, Number(request.prevKv ?? false));
  writer.number(5, Number(request.ignoreValue ?? false));
  writer.number(6, Number(request.ignoreLease ?? false));
  if (request.ttlSeconds !== undefined) writer.explicitInt64(1000, request.ttlSeconds);
  if (request.grantTtlSeconds !== undefined) writer.explicitInt64(1010, request.grantTtlSeconds);
  if (request.barrableTtlSeconds !== undefined) writer.explicitInt64(1011, request.barrableTtlSeconds);
  return writer.written();
}

export function encodeIncrementRequest(request: MessageInitShape<typeof IncrementRequestSchema>): Uint8Array {
  const { key = NO_BYTES } = request;
  const writer = writerFor(key);
  writer.bytes(1, key);
  writer.int64(2, request.delta ?? 0n);
  writer.int64(3, request.ttlSeconds ?? 0n);
  writer.int64(4, request.lease ?? 0n);
  return writer.written();
}

export function encodeRangeRequest(request: MessageInitShape<typeof RangeRequestSchema>): Uint8Array {
  const { key = NO_BYTES, rangeEnd = NO_BYTES } = request;
  const writer = writerFor(key, rangeEnd);
  writer.bytes(1, key);
  writer.bytes(2, rangeEnd);
  writer.int64(3, request.limit ?? 0n);
  writer.int64(4, request.revision ?? 0n);
  writer.number(5, request.sortOrder ?? 0);
  writer.number(6, request.sortTarget ?? 0);
  writer.number(7, Number(request.serializable ?? false));
  writer.number(8, Number(request.keysOnly ?? false));
  writer.number(9, Number(request.countOnly ?? false));
  writer.int64(10, request.minModRevision ?? 0n);
  writer.int64(11, request.maxModRevision ?? 0n);
  writer.int64(12, request.minCreateRevision ?? 0n);
  writer.int64(13, request.maxCreateRevision ?? 0n);
  return writer.written();
}

export function encodeDeleteRequest(request: MessageInitShape<typeof DeleteRangeRequestSchema>): Uint8Array {
  const { key = NO_BYTES, rangeEnd = NO_BYTES } = request;
  const writer = writerFor(key, rangeEnd);
  writer.bytes(1, key);
  writer.bytes(2, rangeEnd);
  writer.number(3, Number(request.prevKv ?? false));
  return writer.written();
}

export function encodeTxnRequest(request: MessageInitShape<typeof TxnRequestSchema>): Uint8Array {
  const parts = (request.compare ?? []).map((comparison): Field => ({ number: 1, message: encodeCompare(comparison) }));
  // This function recurses up to NESTING_MAX levels (limits.ts), and loops use less stack than `map` callbacks.
  for (const operation of request.success ?? []) parts.push({ number: 2, message: encodeOperation(operation) });
  for (const operation of request.failure ?? []) parts.push({ number: 3, message: encodeOperation(operation) });
  return encodeFields(parts);
}

interface Field {
  readonly number: number;
  readonly message: Uint8Array;
}

function encodeFields(parts: readonly Field[]): Uint8Array {
  const bytes = parts.reduce((sum, { message }) => sum + MessageWriter.nestedLength(message.length), 0);
  const writer = new MessageWriter(Buffer.allocUnsafe(bytes));
  for (const { number, message } of parts) writer.explicitBytes(number, message);
  return writer.written();
}

function encodeOperation({ request }: MessageInitShape<typeof RequestOpSchema>): Uint8Array {
  switch (request?.case) {
    case "requestRange":
      return nested(1, encodeRangeRequest(request.value));
    case "requestPut":
      return nested(2, encodePutRequest(request.value));
    case "requestDeleteRange":
      return nested(3, encodeDeleteRequest(request.value));
    case "requestTxn":
      return nested(4, encodeTxnRequest(request.value));
    default:
      return NO_BYTES; // an operation without a request is an empty message
  }
}

function nested(field: number, message: Uint8Array): Uint8Array {
  const writer = new MessageWriter(Buffer.allocUnsafe(MessageWriter.nestedLength(message.length)));
  writer.explicitBytes(field, message);
  return writer.written();
}

/** Encodes a comparison. The operand is written even if it is zero, because its presence selects the `oneof` case. */
function encodeCompare(comparison: MessageInitShape<typeof CompareSchema>): Uint8Array {
  const { key = NO_BYTES, rangeEnd = NO_BYTES, targetUnion } = comparison;
  const value = targetUnion?.case === "value" ? targetUnion.value : undefined;
  const writer = writerFor(key, rangeEnd, value);
  writer.number(1, comparison.result ?? 0);
  writer.number(2, comparison.target ?? 0);
  writer.bytes(3, key);
  if (targetUnion?.case === "value") writer.explicitBytes(7, targetUnion.value);
  else if (targetUnion?.case !== undefined) writer.explicitInt64(OPERAND_FIELDS[targetUnion.case], targetUnion.value);
  writer.bytes(64, rangeEnd);
  return writer.written();
}

/** The field numbers of the numeric operands in a Compare message. */
const OPERAND_FIELDS = { version: 4, createRevision: 5, modRevision: 6, lease: 8 } as const;
const NO_BYTES = new Uint8Array(0);
