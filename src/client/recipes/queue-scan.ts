// The search for a queue's contenders among other keys.
//
// A member can't select keys by their lease, so the client lists them: at one revision, in pages, without values, and
// skipping the parts of the range in which no id can begin. The pages are in the order of keys. In the order of
// creation, the member would sort the whole range for each of them.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Cancellable, Connection } from "../connection/connection.ts";
import { range } from "../kv/index.ts";
import type { Header, KeyValue } from "../kv/key-value.ts";
import { type GetOptions, toRangeRequest } from "../kv/options.ts";
import type { GetResult } from "../kv/results.ts";
import { compare, op, Txn } from "../kv/txn.ts";
import type { QueueKeys } from "./queue-keys.ts";

/** Pages begin short, because the rest of a long one can often be skipped. */
const PAGE_GROWTH = 8;

/** A queue, and the means to read it. */
export interface QueueSource extends Cancellable {
  readonly connection: Connection;
  readonly keys: QueueKeys;
}

/** A queue as of the header's revision. */
export interface ScannedQueue {
  /** The oldest first, without values. */
  readonly contenders: readonly KeyValue[];
  readonly header: Header;
}

/** Reads the queue's range, or its part from `start` on. */
export function readQueue(
  { connection, keys, signal }: QueueSource,
  { start = keys.start, ...options }: GetOptions & { readonly start?: Uint8Array },
): Promise<GetResult> {
  return range(connection, toRangeRequest(start, { rangeEnd: keys.rangeEnd, ...options }), { signal });
}

/** Finds all contenders, as of one linearizable read. Starts again after a compaction or a restore. */
export async function scanQueue(source: QueueSource): Promise<ScannedQueue> {
  for (;;) {
    try {
      const queue = await scanOnce(source);
      if (queue !== undefined) return queue;
    } catch (error) {
      if (!(error instanceof RpcError) || error.code !== "out-of-range") throw error;
    }
  }
}

/** Undefined if the cluster was restored from a backup meanwhile. */
async function scanOnce(source: QueueSource): Promise<ScannedQueue | undefined> {
  const { keys } = source;
  const { first, keysMax } = source.connection.pageSizes;
  let limit = first;
  let page = await readQueue(source, { limit, keysOnly: true });
  const { header } = page;
  const { revision } = header;
  const contenders: KeyValue[] = [];
  while (page.header.clusterId === header.clusterId) {
    const kvs = await withLeases(source, page.kvs, revision);
    contenders.push(...kvs.filter((kv) => keys.isContender(kv)));
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined)
      return { contenders: contenders.sort((one, other) => one.createRevision - other.createRevision), header };
    limit = Math.min(keysMax, limit * PAGE_GROWTH);
    page = await readQueue(source, { start: keys.after(last.key), limit, revision, keysOnly: true });
  }
  return undefined;
}

/**
 * etcd 3.7 omits the leases along with the values, unless it sorts by value. Taking a holder for data would grant its
 * lock twice. So if a page shows no lease, the member must confirm that the same keys still exist, and have none.
 */
async function withLeases(
  source: QueueSource,
  page: readonly KeyValue[],
  revision: number,
): Promise<readonly KeyValue[]> {
  const { connection, keys, signal } = source;
  if (page.some(({ lease }) => lease !== 0n)) return page;
  const endsInId = ({ key }: KeyValue): boolean => keys.endsInId(key);
  const doubtful = page.slice(page.findIndex(endsInId), page.findLastIndex(endsInId) + 1);
  const [start, last] = [doubtful[0]?.key, doubtful.at(-1)?.key];
  if (start === undefined || last === undefined) return page;
  const rangeEnd = keys.after(last);
  const { responses } = await new Txn(connection)
    .when(compare.lease(start, "=", 0n, { rangeEnd }), compare.createRevision(start, "<", revision + 1, { rangeEnd }))
    .do(op.get(start, { rangeEnd, countOnly: true }))
    .commit({ signal });
  if (responses[0]?.type === "get" && responses[0].count === doubtful.length) return page;
  return (await readQueue(source, { start, rangeEnd, revision, keysOnly: true, sortBy: "value" })).kvs;
}
