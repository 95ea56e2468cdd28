// Scans a wait queue's key range for its contenders (holders and waiters), which may be mixed with application data.
//
// A Range request cannot filter by lease, so the client lists the keys itself. It reads keys-only pages at one
// revision, and skips the parts of the range that cannot contain a lease id (see queue-keys.ts). The pages are in key
// order, because ordering by create revision would make the member sort the whole range for each page.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { ClusterConnection } from "../connection/cluster-connection.ts";
import type { Cancellable } from "../connection/connection.ts";
import { range } from "../kv/index.ts";
import type { Header, KeyValue } from "../kv/key-value.ts";
import { type GetOptions, toRangeRequest } from "../kv/options.ts";
import type { GetResult } from "../kv/results.ts";
import { compare, op, Txn } from "../kv/txn.ts";
import type { QueueKeys } from "./queue-keys.ts";

/** The factor by which the page size grows. Pages start small, because most of a large page could often be skipped. */
const PAGE_GROWTH = 8;

/** Identifies a wait queue, and the connection through which it is read. */
export interface QueueSource extends Cancellable {
  readonly connection: ClusterConnection;
  readonly keys: QueueKeys;
}

/** A queue as of the header's revision. */
export interface ScannedQueue {
  /** The contenders' keys without their values, oldest first. */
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
      const isRevisionGone = error instanceof RpcError && error.code === "out-of-range";
      if (!isRevisionGone) throw error;
    }
  }
}

/** Scans the queue at one revision. Resolves with undefined if a restore changed the cluster id during the scan. */
async function scanOnce(source: QueueSource): Promise<ScannedQueue | undefined> {
  const { keys } = source;
  const { first: firstPageSize, keysMax } = source.connection.pageSizes;
  let limit = firstPageSize;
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
 * Returns the possible contenders of a keys-only page with reliable `lease` fields. The result may include other keys.
 *
 * etcd 3.7 omits leases from keys-only responses, unless they are sorted by value. Mistaking a lock holder for
 * application data would grant the lock twice. So if no key in the page has a lease, a transaction verifies that the
 * same keys still exist and have no lease. If that check fails, the keys are read again, sorted by value.
 */
async function withLeases(
  source: QueueSource,
  page: readonly KeyValue[],
  revision: number,
): Promise<readonly KeyValue[]> {
  const { connection, keys, signal } = source;
  if (page.some(({ lease }) => lease !== 0n)) return page;
  const endsInId = ({ key }: KeyValue): boolean => keys.endsInId(key);
  // Check the span from the first to the last key that is named like a contender. It is empty if there is no such key.
  const unverified = page.slice(page.findIndex(endsInId), page.findLastIndex(endsInId) + 1);
  const start = unverified[0]?.key;
  const last = unverified.at(-1)?.key;
  if (start === undefined || last === undefined) return page;
  const rangeEnd = keys.after(last);
  const noneHasLease = compare.lease(start, "=", 0n, { rangeEnd });
  const noneIsNew = compare.createRevision(start, "<", revision + 1, { rangeEnd });
  const { responses } = await new Txn(connection)
    .when(noneHasLease, noneIsNew)
    .do(op.get(start, { rangeEnd, countOnly: true }))
    .commit({ signal });
  // The read is missing if a condition failed, and its count is lower if a key was deleted.
  const [read] = responses;
  const isVerified = read?.type === "get" && read.count === unverified.length;
  if (isVerified) return page;
  return (await readQueue(source, { start, rangeEnd, revision, keysOnly: true, sortBy: "value" })).kvs;
}
