// The chunked encoding of KV responses that may be large. A range is encoded while it is read, so its records are never
// all in memory as objects.

import { MessageWriter, type Steps } from "../../../../base/index.ts";
import {
  type ChunkLimits,
  isRefused,
  type MemoryMeter,
  type RangeCursor,
  type RangeRequest,
  type Refused,
  type ResponseOp,
  STEP_UNITS,
  StepBudget,
  type StoreDeleteResult,
  type StoredKeyValue,
  type StoreRangeResult,
  type StoreReader,
  type StoreTxnResult,
  type TxnRequest,
} from "../../../mvcc/index.ts";
import type { Member } from "../../member.ts";
import { Encoded, UNCHUNKED_BYTES_MAX } from "../../service.ts";
import type { HeaderAt, HeaderNumbers } from "../headers.ts";
import { unwrapResult } from "../refusals.ts";
import {
  encodeDeleteRangeResponse,
  encodePutResponse,
  encodeRangeResponse,
  encodeTxnFields,
  lengthOfRangeResponse,
} from "./kv-encoding.ts";

/** How much is encoded at once; also about the size of a chunk. */
const CHUNK: ChunkLimits = { keysMax: 500, bytesMax: 131_072 };
/** The cost of encoding a record, in the units of StepBudget. */
const RECORD_COST = 10;
/** Smaller chunks are joined. */
const JOINED_BYTES_MAX = 16_384;
const NO_IDS = new Uint8Array(0);

/**
 * Reads a range from the store as etcdserverpb.RangeResponse. gRPC sends the length first, so the bytes of a large
 * response are counted in the index, and its records are read while it is sent. Meanwhile compaction keeps them unless
 * the client stalls (see drain-timeout.ts).
 */
export function* readRange(
  store: StoreReader,
  request: RangeRequest,
  headerAt: HeaderAt,
  {
    member,
    meter = { bytes: 0 },
  }: { readonly member?: Pick<Member, "compactionUrgency">; readonly meter?: MemoryMeter } = {},
): Steps<Encoded | Refused> {
  const cursor = store.openRange(request);
  if (isRefused(cursor)) return cursor;
  let keepsCursorOpen = false;
  try {
    yield* cursor.prepare(new StepBudget(STEP_UNITS, meter));
    const header = headerAt(cursor.revision);
    const chunks: Uint8Array[] = [];
    let length = 0;
    do {
      const part = readNextPart(cursor);
      if (isRefused(part)) return part;
      const chunk = encodeRangeResponse(part, length === 0 ? header : undefined);
      chunks.push(chunk);
      length += chunk.length;
      meter.bytes += chunk.length;
      // One part per step: each record may cost a page fault.
      if (!cursor.isDone) yield;
    } while (!cursor.isDone && length <= UNCHUNKED_BYTES_MAX);
    if (length <= UNCHUNKED_BYTES_MAX) return Encoded.whole(chunks);
    let chunkBytesMax = Math.max(...chunks.splice(0).map((chunk) => chunk.length));
    meter.bytes -= length;
    while (!cursor.isDone) {
      const kvBytes = cursor.nextLengths(CHUNK);
      if (isRefused(kvBytes)) return kvBytes;
      const chunkBytes = lengthOfRangeResponse(kvBytes, trailingFields(cursor));
      length += chunkBytes;
      chunkBytesMax = Math.max(chunkBytesMax, chunkBytes);
      yield;
    }
    meter.bytes += chunkBytesMax;
    keepsCursorOpen = true;
    const bytesAtStart = store.sizeBytes;
    return new Encoded(readAgain(cursor, header), {
      length,
      release: () => cursor.release(),
      compactionWait() {
        if (cursor.at >= store.compactRevision) return "none";
        return member?.compactionUrgency(store.sizeBytes - bytesAtStart) ?? "background";
      },
    });
  } finally {
    if (!keepsCursorOpen) cursor.release();
  }
}

/** Rewinds the cursor and yields the encoded chunks of the response. */
function* readAgain(cursor: RangeCursor, header: HeaderNumbers): Generator<Uint8Array, void, undefined> {
  cursor.rewind();
  yield encodeRangeResponse(unwrapResult(readNextPart(cursor)), header);
  while (!cursor.isDone) yield encodeRangeResponse(unwrapResult(readNextPart(cursor)));
}

/** The next part of the response. */
function readNextPart(cursor: RangeCursor): StoreRangeResult | Refused {
  const kvs = cursor.next(CHUNK);
  if (isRefused(kvs)) return kvs;
  return { revision: cursor.revision, kvs, ...trailingFields(cursor) };
}

/** Only the last part has `more` and `count`. */
function trailingFields({ isDone, more, count }: RangeCursor): Pick<StoreRangeResult, "more" | "count"> {
  return isDone ? { more, count } : { more: false, count: 0 };
}

/** Executes a read-only transaction, and encodes its etcdserverpb.TxnResponse. */
export function* readTxn(
  store: StoreReader,
  request: TxnRequest,
  headerAt: HeaderAt,
  memory: Parameters<StoreReader["readTxn"]>[1],
): Steps<Encoded | Refused> {
  const result = yield* store.readTxn(request, memory);
  return isRefused(result) ? result : yield* encodeTxn(result, headerAt(result.revision));
}

/** Encodes an etcdserverpb.DeleteRangeResponse. */
export function* encodeDeletion(result: StoreDeleteResult, header: HeaderNumbers): Steps<Encoded> {
  return Encoded.whole(yield* deletionChunks(result, header, new StepBudget()));
}

/** Encodes an etcdserverpb.TxnResponse. */
export function* encodeTxn(result: StoreTxnResult, header: HeaderNumbers): Steps<Encoded> {
  return Encoded.whole(joinSmallChunks(yield* txnChunks(result, header, new StepBudget())));
}

function* rangeChunks(
  result: StoreRangeResult,
  header: HeaderNumbers,
  budget: StepBudget,
): Steps<readonly Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for (const { kvs, isLast } of splitIntoParts(result.kvs)) {
    const { revision, more, count } = isLast ? result : { revision: 0, more: false, count: 0 };
    chunks.push(encodeRangeResponse({ revision, kvs, more, count }, chunks.length === 0 ? header : undefined));
    if (budget.spend(costOf(kvs))) yield;
  }
  return chunks;
}

function* deletionChunks(
  result: StoreDeleteResult,
  header: HeaderNumbers,
  budget: StepBudget,
): Steps<readonly Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for (const { kvs: prevKvs } of splitIntoParts(result.prevKvs)) {
    const isFirst = chunks.length === 0;
    const numbers = isFirst ? result : { revision: 0, deleted: 0 };
    chunks.push(encodeDeleteRangeResponse({ ...numbers, prevKvs }, isFirst ? header : undefined));
    if (budget.spend(costOf(prevKvs))) yield;
  }
  return chunks;
}

function* txnChunks(
  { succeeded, responses }: StoreTxnResult,
  header: HeaderNumbers,
  budget: StepBudget,
): Steps<readonly Uint8Array[]> {
  const chunks: Uint8Array[] = [encodeTxnFields(succeeded, header)];
  for (const op of responses) {
    const answer = op.type === "put" ? [encodePutResponse(op.response, headerOfOp(op))] : yield* opChunks(op, budget);
    chunks.push(encodeOpPrefix(op.type, lengthOf(answer)));
    for (const chunk of answer) chunks.push(chunk);
  }
  return chunks;
}

/** The header of an operation within a transaction has only the revision. It ensures that no response is empty. */
function headerOfOp({ response }: ResponseOp): HeaderNumbers {
  return { clusterId: 0n, memberId: 0n, idFields: NO_IDS, revision: response.revision, raftTerm: 0 };
}

/** Encodes the response to an operation whose result may be large. */
function* opChunks(op: Exclude<ResponseOp, { type: "put" }>, budget: StepBudget): Steps<readonly Uint8Array[]> {
  const { type, response } = op;
  const header = headerOfOp(op);
  switch (type) {
    case "range":
      return yield* rangeChunks(response, header, budget);
    case "delete-range":
      return yield* deletionChunks(response, header, budget);
    default:
      return yield* txnChunks(response, header, budget);
  }
}

const OP_FIELDS = { range: 1, put: 2, "delete-range": 3, txn: 4 } as const;

/**
 * The bytes before an operation's response in etcdserverpb.TxnResponse: tag and length of etcdserverpb.ResponseOp, and
 * of its field.
 */
function encodeOpPrefix(type: ResponseOp["type"], length: number): Uint8Array {
  const inner = 1 + MessageWriter.varintLength(length);
  const writer = new MessageWriter(Buffer.allocUnsafe(1 + MessageWriter.varintLength(inner + length) + inner));
  writer.message(3, inner + length);
  writer.message(OP_FIELDS[type], length);
  return writer.finish();
}

/** Splits a list into parts, at least one. It takes the records out of the list, so that they can be freed once encoded. */
function* splitIntoParts(
  kvs: StoredKeyValue[],
): Generator<{ readonly kvs: StoredKeyValue[]; readonly isLast: boolean }, undefined, undefined> {
  const parts: StoredKeyValue[][] = [];
  let from = 0;
  do {
    let to = from;
    for (let bytes = 0; to < kvs.length && to - from < CHUNK.keysMax && bytes < CHUNK.bytesMax; to++)
      bytes += kvs[to]?.value.length ?? 0;
    if (from === 0 && to === kvs.length) return yield { kvs, isLast: true };
    parts.push(kvs.slice(from, to));
    from = to;
  } while (from < kvs.length);
  kvs.length = 0;
  for (let part = parts.shift(); part !== undefined; part = parts.shift())
    yield { kvs: part, isLast: parts.length === 0 };
}

function costOf(kvs: readonly StoredKeyValue[]): number {
  return kvs.reduce((sum, { value }) => sum + RECORD_COST + value.length / 1000, 0);
}

function lengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0);
}

/** The same bytes, with small chunks joined. */
function joinSmallChunks(chunks: readonly Uint8Array[]): readonly Uint8Array[] {
  const result: Uint8Array[] = [];
  let small: Uint8Array[] = [];
  for (const chunk of chunks) {
    if (chunk.length <= JOINED_BYTES_MAX) small.push(chunk);
    else {
      if (small.length > 0) result.push(Buffer.concat(small));
      result.push(chunk);
      small = [];
    }
  }
  if (small.length > 0) result.push(Buffer.concat(small));
  return result;
}
