// A FIFO wait queue under a key prefix, shared by locks and elections.
//
// Each contender creates a key under its own lease. The oldest key holds the lock. Every other contender watches only
// the key just before its own, so a release wakes one waiter. For example:
//     backup/1a   created at revision 7    holds the lock
//     backup/9c   created at revision 9    watches backup/1a
//     backup/4f   created at revision 12   watches backup/9c
//
// If the lease of 9c expires, 4f wakes, reads the queue again, and watches 1a. etcd's clients and its Lock and Election
// services use the same keys, so programs in any language can share a queue. Other keys under the prefix are ignored
// (queue-keys.ts).
//
// That costs a watch and a read per waiter. Where it is cheaper, all waiters of a client share one watch of the whole
// queue instead (waiter-group.ts), and use the method above only if that watch ends.

import { assert } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { LinkedAbort } from "../abort.ts";
import type { Cancellable, Connection } from "../connection/connection.ts";
import { CompactedError, isOutage } from "../errors.ts";
import { commitTxn, range } from "../kv/index.ts";
import type { Bytes, Header, KeyValue } from "../kv/key-value.ts";
import { toRangeRequest } from "../kv/options.ts";
import type { GetResult } from "../kv/results.ts";
import { both, type Comparison, compare, op, toTxnRequest } from "../kv/txn.ts";
import type { KeptLease } from "../lease.ts";
import { Watcher } from "../watch/watch.ts";
import { putContender } from "./contender-put.ts";
import { QueueKeys } from "./queue-keys.ts";
import { type QueueSource, readQueue, scanQueue } from "./queue-scan.ts";
import type { QueueWatch } from "./queue-watch.ts";
import { WaiterGroup } from "./waiter-group.ts";

/** A contender's key under the queue's prefix. */
export interface QueueEntry {
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** The revision that created the key. It grows from holder to holder, so it is a fencing token. */
  readonly revision: number;
  readonly header: Header;
}

export interface Contender {
  readonly name: Bytes;
  /** The value of its key. */
  readonly value: Bytes;
  /** Owns the key, and is granted with it if necessary. It is revoked if the contender leaves the queue. */
  readonly lease: KeptLease;
  readonly signal?: AbortSignal | undefined;
}

/** An entry that has reached the head of the queue. */
export interface Acquisition {
  readonly entry: QueueEntry;
  readonly header: Header;
}

/** Enters the queue, and waits to reach its head. Rejects with the signal's reason as soon as that is aborted. */
export async function acquire(connection: Connection, contender: Contender): Promise<Acquisition> {
  const acquisition = await contend(connection, contender, { waits: true });
  assert(acquisition !== undefined, "a wait ends with the lock or with an error");
  return acquisition;
}

/** Like `acquire`, but resolves with undefined if another contender is ahead. */
export function tryAcquire(connection: Connection, contender: Contender): Promise<Acquisition | undefined> {
  return contend(connection, contender, { waits: false });
}

/**
 * An entry that doesn't reach the head would block later ones until its lease expires. So the lease is revoked in the
 * background, or by `client.close()`.
 */
async function contend(
  connection: Connection,
  { name, value, lease, signal }: Contender,
  { waits }: { readonly waits: boolean },
): Promise<Acquisition | undefined> {
  const end = new LinkedAbort([lease.lost, signal]);
  const ended = end.signal;
  const cancelCleanup = lease.revokeAtClose();
  let group: WaiterGroup | undefined;
  let acquisition: Acquisition | undefined;
  try {
    const source = { connection, keys: new QueueKeys(name), signal: ended };
    if (waits) group = WaiterGroup.join(source);
    const { entry, page, place, search } = await enqueue(source, value, lease);
    const isFirst = place !== undefined && place.ahead === undefined;
    const watch = isFirst ? undefined : group?.watch(source, page);
    const wait = { ...source, entry, search, waits };
    const header = await (watch === undefined ? waitUntilFirst(wait, place) : waitWithSharedWatch(wait, watch));
    lease.lost.throwIfAborted(); // the last event may have waited in the socket of a paused process
    if (header !== undefined) acquisition = { entry, header };
    return acquisition;
  } catch (error) {
    throw ended.aborted ? ended.reason : error;
  } finally {
    group?.leave();
    const mayExist = lease.isGranted || lease.mayBeGrantedLate;
    if (acquisition === undefined && mayExist) lease.revoke().then(cancelCleanup, () => undefined);
    else cancelCleanup();
    end[Symbol.dispose]();
  }
}

/** The place of an entry in the queue, as of the header's revision. */
interface Place {
  /** The contender just before it. Undefined: it is at the head. */
  readonly ahead: KeyValue | undefined;
  /** Set by a scan: the entry and all contenders before it. No other can get ahead, so later reads need only these. */
  readonly remaining?: readonly KeyValue[];
  readonly header: Header;
}

/** The cheapest way to find an entry's place, judging by the range's first page. Any of them gives the right place. */
type Search = keyof typeof NEWEST | "scan";

interface Enqueued {
  readonly entry: QueueEntry;
  /** The first page of the queue's range, as of the entry's header. */
  readonly page: GetResult;
  /** Undefined if the page doesn't show the entry's place. */
  readonly place: Place | undefined;
  readonly search: Search;
}

const NEWEST = {
  "newest keys": { keysOnly: true, sortBy: "create", order: "descend" },
  /** For a member that omits the leases along with the values (queue-scan.ts). */
  "newest pairs": { limit: 2, sortBy: "create", order: "descend" },
} as const;

/**
 * Creates the lease's key, or finds it if an earlier attempt did. That makes the write idempotent. A free lock needs no
 * other call, unless data fills the first page. The page isn't sorted: other writes wait while members apply this one.
 */
async function enqueue({ connection, keys, signal }: QueueSource, value: Bytes, lease: KeptLease): Promise<Enqueued> {
  const key = keys.keyOf(lease.id);
  const reads = [
    op.get(key, { keysOnly: true }),
    op.get(keys.start, { rangeEnd: keys.rangeEnd, limit: connection.pageSizes.first, keysOnly: true }),
  ];
  const { header, responses } = await putContender(connection, { key, value, lease, reads, signal });
  const [read, page] = responses.filter((response) => response.type === "get");
  const own = read?.kvs[0];
  if (own === undefined || page === undefined)
    throw new RpcError("internal", "a transaction answered without its operation's answer");
  const entry = { key, lease: lease.id, revision: own.createRevision, header };
  const place = page.more ? undefined : placeAmong(keys, entry, { ...page, header });
  const isMostlyData = page.more && page.kvs.filter((kv) => keys.isContender(kv)).length < page.kvs.length / 2;
  const search = own.lease === 0n ? "newest pairs" : isMostlyData ? "scan" : "newest keys";
  return { entry, page: { ...page, header }, place, search };
}

/**
 * A condition that holds while the entry is in the queue. A late copy of its put may create the same key and
 * lease again, and a put without the lease keeps the create revision.
 */
export function isQueued({ key, lease, revision }: QueueEntry): Comparison {
  return both(compare.createRevision(key, "=", revision), compare.lease(key, "=", lease));
}

interface Wait extends QueueSource {
  readonly entry: QueueEntry;
  readonly search: Search;
  readonly signal: AbortSignal;
  readonly waits: boolean;
}

/**
 * Waits until no contender is older than `entry`. Without `waits`, resolves with undefined if one is. The entry
 * stays in the queue during an outage for as long as its lease lasts.
 */
async function waitUntilFirst(wait: Wait, first: Place | undefined): Promise<Header | undefined> {
  const { connection, signal, waits } = wait;
  let remaining: Place["remaining"];
  for (let known = first; ; known = undefined) {
    signal.throwIfAborted();
    try {
      const place = known ?? (await placeOf(wait, remaining));
      const { ahead, header } = place;
      remaining = place.remaining ?? remaining;
      if (ahead === undefined) return header;
      if (!waits) return undefined;
      await awaitDeparture(connection, ahead, { startRevision: header.revision + 1, signal });
    } catch (error) {
      if (!isOutage(error) || !waits) throw error;
    }
  }
}

/** Like `waitUntilFirst`, but reads the queue only if the shared watch cannot determine the entry's place. */
async function waitWithSharedWatch(wait: Wait, watch: QueueWatch): Promise<Header | undefined> {
  try {
    const header = await watch.waitUntilFirst(wait.entry, wait.signal);
    wait.signal.throwIfAborted();
    if (header !== undefined) return header;
  } catch (error) {
    if (!isOutage(error)) throw error;
  }
  return await waitUntilFirst(wait, undefined);
}

/** Rejects as `placeAmong` throws. */
async function placeOf(wait: Wait, remaining: Place["remaining"]): Promise<Place> {
  const { keys, entry } = wait;
  const newest = await readNewest(wait, remaining);
  const found = newest && placeAmong(keys, entry, newest);
  if (found !== undefined) return found;
  const { contenders, header } = await scanQueue(wait);
  const place = placeAmong(keys, entry, { kvs: contenders, more: false, header });
  assert(place !== undefined, "a whole queue shows the place of each entry");
  return { ...place, remaining: contenders.filter(({ createRevision }) => createRevision <= entry.revision) };
}

/** Keys of a queue's range. With `more`, it has the newest up to an entry, and lacks older ones. */
type Listing = Omit<GetResult, "count">;

/** One read that is likely to show the entry's place. Undefined if there is none. */
async function readNewest(wait: Wait, remaining: Place["remaining"]): Promise<Listing | undefined> {
  const { connection, entry, search, signal } = wait;
  const limit = connection.pageSizes.first;
  if (remaining === undefined) {
    if (search === "scan") return undefined;
    return readQueue(wait, { limit, ...NEWEST[search], maxCreateRevision: entry.revision });
  }
  const reads = remaining.slice(-limit).map(({ key }) => op.get(key));
  const { responses, header } = await commitTxn(connection, toTxnRequest({ do: reads }), { kind: "read", signal });
  const kvs = responses.flatMap((response) => (response.type === "get" ? response.kvs : []));
  return { kvs, more: remaining.length > reads.length, header };
}

/**
 * The place that a listing shows, if it does. Throws RpcError "not-found" if the entry's key is gone: later
 * contenders no longer wait for it, and one of them may hold the lock.
 */
function placeAmong(keys: QueueKeys, entry: QueueEntry, { kvs, more, header }: Listing): Place | undefined {
  const own = kvs.find(({ createRevision }) => createRevision === entry.revision);
  if (own === undefined) throw new RpcError("not-found", "the lease ended while waiting for the turn");
  const older = kvs.filter(({ key, createRevision }) => createRevision < entry.revision && keys.endsInId(key));
  // Either the listing omits leases, or a put has detached the entry. Neither matters for an unchanged, lone entry.
  if (!keys.isContender(own) && (older.length > 0 || own.version > 1)) return undefined;
  const ahead = older
    .sort((one, other) => other.createRevision - one.createRevision)
    .find((kv) => keys.isContender(kv));
  return ahead === undefined && more ? undefined : { ahead, header };
}

/** A key of the queue, if there is one, as of the header's revision. */
interface Found {
  readonly kv: KeyValue | undefined;
  readonly header: Header;
}

/** The contender at the head of the queue, with its value. */
export async function firstInQueue(connection: Connection, name: Bytes, { signal }: Cancellable): Promise<Found> {
  const source = { connection, keys: new QueueKeys(name), signal };
  const oldest = await readQueue(source, { limit: 1, sortBy: "create" });
  const kv = oldest.kvs.find((one) => source.keys.isContender(one));
  if (kv !== undefined || !oldest.more) return { kv, header: oldest.header };
  const { contenders, header } = await scanQueue(source);
  if (contenders[0] === undefined) return { kv: undefined, header };
  try {
    const request = toRangeRequest(contenders[0].key, { revision: header.revision });
    return { kv: (await range(connection, request, { signal })).kvs[0], header };
  } catch (error) {
    if (!(error instanceof RpcError) || error.code !== "out-of-range") throw error;
    return firstInQueue(connection, name, { signal });
  }
}

/**
 * Resolves when an entry has left the queue. Waits through outages. Rejects if the watch or a read is refused, or with
 * the signal's reason.
 */
export async function awaitRemoval(
  connection: Connection,
  acquisition: Acquisition,
  signal: AbortSignal,
): Promise<void> {
  const { key, lease, revision } = acquisition.entry;
  let { header } = acquisition;
  while (!signal.aborted) {
    try {
      if (await awaitDeparture(connection, { key, lease }, { startRevision: header.revision + 1, signal })) break;
      const read = await range(connection, toRangeRequest(key, {}), { signal });
      if (read.kvs[0]?.createRevision !== revision || read.kvs[0].lease !== lease) break;
      header = read.header;
    } catch (error) {
      if (!isOutage(error)) throw error;
    }
  }
  signal.throwIfAborted();
}

/**
 * Resolves with true when a contender's key is deleted, or a put detaches it from its lease, which makes it data.
 * Resolves with false when a compaction hides whether that has happened.
 */
async function awaitDeparture(
  connection: Connection,
  { key, lease }: Pick<KeyValue, "key" | "lease">,
  { startRevision, signal }: { readonly startRevision: number; readonly signal: AbortSignal },
): Promise<boolean> {
  // Waiters are many, and a compaction only makes one read its key again.
  const watcher = new Watcher(connection, key, { startRevision, signal }, { progressEveryMs: 10_000 });
  try {
    for await (const { events } of watcher) {
      if (events.some(({ type, kv }) => type === "delete" || kv.lease !== lease)) return true;
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  } finally {
    watcher.close();
  }
  signal.throwIfAborted();
  return false;
}
