// RangeStream: a range in chunks, all at one revision. It serves results that exceed one message, and clients that read
// at their own pace.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Steps } from "../../../../base/index.ts";
import { RpcError } from "../../../../protocol/etcd/index.ts";
import type * as pb from "../../../../protocol/etcd/proto/index.ts";
import { readAccessOf } from "../../../auth/index.ts";
import {
  checkRange,
  isRefused,
  type MemoryMeter,
  type RangeCursor,
  type RangeRequest,
  type Refused,
  STEP_UNITS,
  StepBudget,
  type StoreReader,
} from "../../../mvcc/index.ts";
import { requirePermission } from "../../access/authorization.ts";
import type { Member } from "../../member.ts";
import type { Scheduler } from "../../scheduler.ts";
import type { Call, Responses } from "../../service.ts";
import { headerOf } from "../headers.ts";
import { linearizeStore, type Read, readStore } from "../read-store.ts";
import { throwIfRefused, unwrapResult } from "../refusals.ts";
import { keyValueMessage, rangeRequest } from "./kv-messages.ts";

/** How much is read and encoded at once. */
const CHUNK = { keysMax: 500, bytesMax: 262_144 };
/** A chunk ends with a whole value, whose size is not known before it is read. */
const CHUNK_RESERVED_BYTES = 2_097_152;

export interface RangeStreaming {
  readonly message: pb.RangeRequest;
  readonly responses: Responses<MessageInitShape<typeof pb.RangeStreamResponseSchema>>;
  readonly call: Call;
}

/**
 * etcd 3.7's RangeStream. The chunks add up to the response of Range. Every chunk has keys, unless it is the only one.
 * The last chunk has the header, the number of keys, and whether the limit cut some off. Ends with "compacted" if the
 * revision is compacted meanwhile.
 */
export async function streamRange(
  member: Member,
  scheduler: Scheduler,
  { message, responses, call }: RangeStreaming,
): Promise<void> {
  throwIfRefused(checkRange({ key: message.key }));
  const request = rangeRequest(message);
  if (hasSortOrFilter(message))
    throw new RpcError("unimplemented", "sorting and filters are not supported in RangeStream");
  let cancelled = false;
  call.onCancel(() => {
    cancelled = true;
  });
  if (!message.serializable) await linearizeStore(member);
  // After the first chunk, the read can no longer be restarted.
  const read: Read<Prepared> = (store, meter) => {
    requirePermission(member, call, readAccessOf(request));
    return prepare(store, request, meter);
  };
  const { cursor, keptBytes } = unwrapResult(await readStore(member, scheduler, read, call));
  const { count, more, revision } = cursor;
  // A function of its own, so that the records are freed while the stream waits.
  const sendChunk = (): void => {
    const kvs = unwrapResult(cursor.next(CHUNK)).map(keyValueMessage);
    const finalFields = cursor.isDone && { header: headerOf(member, revision), more, count: BigInt(count) };
    // The cursor is done with its last key, so its last chunk is empty only if the whole result is.
    if (kvs.length > 0 || cursor.isDone) responses.send({ rangeResponse: { kvs, ...finalFields } });
  };
  do {
    if (keptBytes === 0) await call.memory?.waitFor(CHUNK_RESERVED_BYTES);
    requirePermission(member, call, readAccessOf(request));
    sendChunk();
    call.memory?.shrinkTo(keptBytes);
    await responses.drain();
    // Backpressure does not interrupt a scan of keys that don't exist at this revision.
    if (!cursor.isDone && !scheduler.hasTime()) await scheduler.nextTurn();
    if (cancelled) return;
  } while (!cursor.isDone);
}

interface Prepared {
  readonly cursor: RangeCursor;
  /** What a sorted range holds until its end. It includes a chunk, so that the range never waits while it holds memory. */
  readonly keptBytes: number;
}

function* prepare(store: StoreReader, request: RangeRequest, meter: MemoryMeter): Steps<Prepared | Refused> {
  const cursor = store.openRange(request);
  if (isRefused(cursor)) return cursor;
  try {
    yield* cursor.prepare(new StepBudget(STEP_UNITS, meter));
  } finally {
    cursor.release(); // a slow client must not hold up compaction
  }
  if (meter.bytes > 0) meter.bytes += CHUNK_RESERVED_BYTES;
  return { cursor, keptBytes: meter.bytes };
}

/** As in etcd, a sort target is accepted if it has no sort order. */
function hasSortOrFilter(message: pb.RangeRequest): boolean {
  return (
    message.sortOrder === 2 ||
    (message.sortOrder !== 0 && message.sortTarget !== 0) ||
    message.minModRevision !== 0n ||
    message.maxModRevision !== 0n ||
    message.minCreateRevision !== 0n ||
    message.maxCreateRevision !== 0n
  );
}
