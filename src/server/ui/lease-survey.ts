// A survey of all leases in a store, and of the locks and elections built on them. It runs in steps, and its result has
// a bounded size.
import { Heap, isContenderSuffix, type Steps } from "../../base/index.ts";
import {
  isRefused,
  type KeyInterval,
  type LeaseId,
  type StoredKeyValue,
  type StoreReader,
} from "../../db/mvcc/index.ts";
import type { Excerpt, ListedLease, LockOrElection } from "./status.ts";

export const LOCKS_LISTED_MAX = 50;
export const LEASES_LISTED_MAX = 30;
const EXCERPT_BYTES_MAX = 1024;
/** A step of this many items takes about a millisecond. */
const ITEMS_PER_STEP = 1000;
const READS_PER_STEP = 50;

/** Whether the user may read a range, or all keys of a lease. */
export type MayRead = (what: { readonly keys: KeyInterval } | { readonly lease: LeaseId }) => boolean;

/** The keys that compete for one lock or election. */
interface Queue {
  /** The name, and a slash. */
  readonly prefix: string;
  readonly keys: string[];
}

/**
 * Counts the locks and elections whose whole prefix the user may read, and lists those with the longest queues, by
 * name.
 */
export function* surveyLocks(
  store: StoreReader,
  mayRead: MayRead,
): Steps<{ readonly count: number; readonly listed: readonly LockOrElection[] }> {
  const longest = new TopItems<Queue>(
    LOCKS_LISTED_MAX,
    (a, b) => b.keys.length - a.keys.length || (a.prefix < b.prefix ? -1 : 1),
  );
  yield* visitQueues(store, (queue) => {
    if (mayRead({ keys: { from: queue.prefix, to: prefixRangeEnd(queue.prefix) } })) longest.offer(queue);
  });
  const queues = longest.take().sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
  const listed: LockOrElection[] = [];
  for (const queue of queues) listed.push(...(yield* describeLockQueue(store, queue)));
  return { count: longest.offered - (queues.length - listed.length), listed };
}

/** Counts the leases that `isShown` accepts, and lists those with the lowest `rankOf`, lowest first. */
export function* rankLeases(
  store: StoreReader,
  { isShown, rankOf }: { readonly isShown: (id: LeaseId) => boolean; readonly rankOf: (id: LeaseId) => number },
): Steps<{ readonly count: number; readonly ids: readonly LeaseId[] }> {
  const lowest = new TopItems<{ id: LeaseId; rank: number }>(LEASES_LISTED_MAX, (a, b) => a.rank - b.rank);
  let visited = 0;
  for (const id of store.leaseIds()) {
    if (isShown(id)) lowest.offer({ id, rank: rankOf(id) });
    if (++visited % ITEMS_PER_STEP === 0) yield;
  }
  return { count: lowest.offered, ids: lowest.take().map(({ id }) => id) };
}

export function describeLease(store: StoreReader, id: LeaseId): ListedLease {
  const key = store.leaseKeyFrom(id, "");
  return { id: id.toString(16), keys: store.leaseKeyCount(id), ...(key !== undefined && { key: excerptOf(key) }) };
}

/**
 * Finds the keys `NAME/LEASE` that are attached to that lease. Keys come in order, so only the queues of nested names
 * are open at a time.
 */
function* visitQueues(store: StoreReader, visit: (queue: Queue) => void): Steps<void> {
  while (store.phase === "applying") yield;
  const open: Queue[] = [];
  let visited = 0;
  for (const [key, lease] of store.leasedKeys()) {
    if (++visited % ITEMS_PER_STEP === 0) yield;
    const prefix = prefixOfContender(key, lease);
    if (prefix === undefined) continue;
    let last = open.at(-1);
    for (; last !== undefined && !key.startsWith(last.prefix); last = open.at(-1)) {
      visit(last);
      open.pop();
    }
    if (last?.prefix === prefix) last.keys.push(key);
    else open.push({ prefix, keys: [key] });
  }
  for (const queue of open) visit(queue);
}

/** Returns the `NAME/` for which a key contends, or undefined if the key is not a contender. */
function prefixOfContender(key: string, lease: LeaseId): string | undefined {
  const prefix = key.slice(0, key.lastIndexOf("/") + 1);
  return prefix !== "" && isContenderSuffix(key.slice(prefix.length), lease) ? prefix : undefined;
}

/**
 * Describes a queue, or returns an empty list if the queue is gone. The oldest contender is the holder, with one
 * exception: etcd's lock clients and the Lock service also wait for unrelated older keys under the prefix. Their keys
 * have empty values, whereas Keelson's client stores the holder's name.
 */
function* describeLockQueue(store: StoreReader, queue: Queue): Steps<readonly LockOrElection[]> {
  yield;
  const { prefix, keys } = queue;
  const range = { key: Buffer.from(prefix, "latin1"), rangeEnd: Buffer.from(prefixRangeEnd(prefix), "latin1") };
  const found = yield* store.ranging({ ...range, sortTarget: "create", sortOrder: "ascend", limit: 1 });
  const [oldest] = isRefused(found) ? [] : found.kvs;
  if (oldest === undefined) return [];
  const oldestKey = Buffer.from(oldest.key).toString("latin1");
  const isOldestUnrelated = prefixOfContender(oldestKey, oldest.lease) !== prefix;
  const first = isOldestUnrelated ? yield* oldestContender(store, queue) : oldest;
  if (first === undefined) return [];
  const name = excerptOf(prefix.slice(0, -1));
  if (isOldestUnrelated && first.value.length === 0)
    return [{ name, waiting: keys.length, blockedBy: excerptOf(oldestKey) }];
  const value = excerptOf(Buffer.from(first.value).toString("latin1"));
  return [{ name, waiting: keys.length - 1, holder: { lease: first.lease.toString(16), value } }];
}

/** Reads the keys of a queue, and returns the oldest key that is still a contender. */
function* oldestContender(store: StoreReader, { prefix, keys }: Queue): Steps<StoredKeyValue | undefined> {
  let oldest: StoredKeyValue | undefined;
  for (const [index, key] of keys.entries()) {
    if (index % READS_PER_STEP === 0) yield;
    const found = yield* store.ranging({ key: Buffer.from(key, "latin1") });
    const [kv] = isRefused(found) ? [] : found.kvs;
    if (kv === undefined || prefixOfContender(key, kv.lease) !== prefix) continue;
    if (oldest === undefined || kv.createRevision < oldest.createRevision) oldest = kv;
  }
  return oldest;
}

/** The end of the range of a prefix that ends with a slash. */
function prefixRangeEnd(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}

function excerptOf(bytes: string): Excerpt {
  return { bytes: bytes.slice(0, EXCERPT_BYTES_MAX), isCut: bytes.length > EXCERPT_BYTES_MAX };
}

/** Selects the top `sizeMax` items from a stream of any length. */
class TopItems<Item extends object> {
  offered = 0;
  readonly #sizeMax: number;
  readonly #compare: (a: Item, b: Item) => number;
  /** A heap whose root is the next item to evict. */
  readonly #kept: Heap<Item>;

  constructor(sizeMax: number, compare: (a: Item, b: Item) => number) {
    this.#sizeMax = sizeMax;
    this.#compare = compare;
    this.#kept = new Heap((a, b) => compare(a, b) > 0);
  }

  offer(item: Item): void {
    this.offered++;
    const worst = this.#kept.size < this.#sizeMax ? undefined : this.#kept.first;
    if (worst !== undefined && this.#compare(item, worst) >= 0) return;
    if (worst !== undefined) this.#kept.pop();
    this.#kept.push(item);
  }

  /** Removes the items, and returns them in order. */
  take(): Item[] {
    const items: Item[] = [];
    for (let item = this.#kept.pop(); item !== undefined; item = this.#kept.pop()) items.unshift(item);
    return items;
  }
}
