// RangeStream: a range in chunks, all at one revision. It serves results that exceed one message, and clients that read
// at their own pace.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { RpcError } from "../../../../protocol/etcd/index.ts";
import type * as pb from "../../../../protocol/etcd/proto/index.ts";
import { readAccessOf } from "../../../auth/index.ts";
import { checkRange, StepBudget } from "../../../mvcc/index.ts";
import { requirePermission } from "../../access/authorization.ts";
import type { Member } from "../../member.ts";
import type { Scheduler } from "../../scheduler.ts";
import type { Call, Responses } from "../../service.ts";
import { headerOf } from "../headers.ts";
import { linearizeStore, waitForSettledStore } from "../read-store.ts";
import { throwIfRefused, unwrapResult } from "../refusals.ts";
import { keyValueMessage, rangeRequest } from "./kv-messages.ts";

/** How much is read and encoded at once. */
const CHUNK = { keysMax: 500, bytesMax: 262_144 };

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
  // Wait for a snapshot install, as Range does. After the first chunk, the read can no longer be restarted.
  if (member.watchable.store.phase === "replaced") await waitForSettledStore(member, scheduler);
  requirePermission(member, call, readAccessOf(request));
  const cursor = unwrapResult(member.watchable.store.openRange(request));
  try {
    await scheduler.runTimeSliced(cursor.prepare(new StepBudget()), call);
  } finally {
    cursor.release(); // a slow client must not hold up compaction
  }
  const { count, more, revision } = cursor;
  do {
    requirePermission(member, call, readAccessOf(request));
    const kvs = unwrapResult(cursor.next(CHUNK)).map(keyValueMessage);
    const finalFields = cursor.isDone && { header: headerOf(member, revision), more, count: BigInt(count) };
    // The cursor is done with its last key, so its last chunk is empty only if the whole result is.
    if (kvs.length > 0 || cursor.isDone) responses.send({ rangeResponse: { kvs, ...finalFields } });
    await responses.drain();
    // Backpressure does not interrupt a scan of keys that don't exist at this revision.
    if (!cursor.isDone && !scheduler.hasTime()) await scheduler.nextTurn();
    if (cancelled) return;
  } while (!cursor.isDone);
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
