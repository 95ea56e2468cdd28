// A consistent read of all keys under a prefix, in pages. One response with all of them could exceed gRPC's limit, and
// would block the event loop.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Cancellable } from "../connection/connection.ts";
import { type Bytes, type KeyValue, keyRange } from "../kv/key-value.ts";
import type { GetResult } from "../kv/results.ts";
import type { RecipeClient } from "./recipe-client.ts";

/**
 * The target size of a page. A request can only limit the number of keys, so each page's limit is estimated from the
 * largest key-value pair in the previous page.
 */
const PAGE_BYTES = 4 * 1024 * 1024;

type Reader = Pick<RecipeClient, "connection" | "get">;

/** See `Client.list`. */
export async function* list(
  client: Reader,
  prefix: Bytes,
  options: Cancellable,
): AsyncGenerator<KeyValue, void, undefined> {
  for await (const { kvs } of pagesOf(client, prefix, options)) yield* kvs;
}

/**
 * Returns all keys under `prefix` as one linearizable snapshot. Starts again if a compaction or a restore removes the
 * snapshot's revision before the last page is read.
 */
export async function readPrefix(
  client: Reader,
  prefix: string,
  signal: AbortSignal,
): Promise<{ readonly kvs: readonly KeyValue[]; readonly revision: number }> {
  const kvs: KeyValue[] = [];
  // The revision of the first page, or 0 until that page has arrived.
  let revision = 0;
  try {
    for await (const page of pagesOf(client, prefix, { signal })) {
      if (revision === 0) revision = page.header.revision;
      kvs.push(...page.kvs);
    }
  } catch (error) {
    const isSnapshotGone = revision !== 0 && error instanceof RpcError && error.code === "out-of-range";
    if (!isSnapshotGone) throw error;
    return readPrefix(client, prefix, signal);
  }
  return { kvs, revision };
}

/**
 * Yields the keys under `prefix` in pages, all at the revision of the first page. Throws RpcError "out-of-range" if
 * that revision is compacted, or the cluster is restored from a backup.
 */
async function* pagesOf(
  client: Reader,
  prefix: Bytes,
  { signal }: Cancellable,
): AsyncGenerator<GetResult, void, undefined> {
  const { key, rangeEnd } = keyRange(prefix, { prefix: true });
  const { first: firstPageSize, pairsMax } = client.connection.pageSizes;
  let page = await client.get(key, { rangeEnd, limit: firstPageSize, signal });
  const { revision, clusterId } = page.header;
  yield page;
  while (page.more) {
    const last = page.kvs.at(-1);
    if (last === undefined) return;
    const largestPairBytes = Math.max(...page.kvs.map((kv) => kv.key.length + kv.value.length));
    const limit = Math.min(pairsMax, Math.ceil(PAGE_BYTES / largestPairBytes));
    const nextKey = Buffer.concat([last.key, Uint8Array.of(0)]); // the smallest key after `last.key`
    page = await client.get(nextKey, { rangeEnd, limit, revision, signal });
    if (page.header.clusterId !== clusterId)
      throw new RpcError(
        "out-of-range",
        "the cluster was restored from a backup between two pages; list the keys again",
      );
    yield page;
  }
}
