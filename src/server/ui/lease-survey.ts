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
import type { Contender, Excerpt, ListedLease, LockOrElection } from "./status.ts";

export const LOCKS_LISTED_MAX = 50;
export const LEASES_LISTED_MAX = 30;
export const WAITERS_LISTED_MAX = 20;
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
  const limit = 1 + WAITERS_LISTED_MAX;
  const found = yield* store.ranging({ ...range, sortTarget: "create", sortOrder: "ascend", limit });
  const kvs = isRefused(found) ? [] : found.kvs;
  const [oldest] = kvs;
  if (oldest === undefined) return [];
  const isContender = (kv: StoredKeyValue): boolean => prefixOfContender(keyOf(kv), kv.lease) === prefix;
  const contenders = (kvs.every(isContender) ? kvs : yield* oldestContenders(store, queue, limit)).map(contenderOf);
  const [first, ...waiters] = contenders;
  if (first === undefined) return [];
  const name = excerptOf(prefix.slice(0, -1));
  if (!isContender(oldest) && first.value.bytes === "")
    return [
      {
        name,
        waiting: keys.length,
        waiters: contenders.slice(0, WAITERS_LISTED_MAX),
        blockedBy: excerptOf(keyOf(oldest)),
      },
    ];
  // Clients may have joined the queue since its keys were counted.
  return [{ name, waiting: Math.max(keys.length - 1, waiters.length), waiters, holder: first }];
}

/** Reads the keys of a queue, and returns the oldest keys that are still contenders, oldest first. */
function* oldestContenders(
  store: StoreReader,
  { prefix, keys }: Queue,
  limit: number,
): Steps<readonly StoredKeyValue[]> {
  const oldest = new TopItems<StoredKeyValue>(limit, (a, b) => a.createRevision - b.createRevision);
  for (const [index, key] of keys.entries()) {
    if (index % READS_PER_STEP === 0) yield;
    const found = yield* store.ranging({ key: Buffer.from(key, "latin1") });
    const [kv] = isRefused(found) ? [] : found.kvs;
    if (kv !== undefined && prefixOfContender(key, kv.lease) === prefix) oldest.offer(kv);
  }
  return oldest.take();
}

function keyOf({ key }: StoredKeyValue): string {
  return Buffer.from(key).toString("latin1");
}

function contenderOf({ lease, value }: StoredKeyValue): Contender {
  const beginning = Buffer.from(value.subarray(0, EXCERPT_BYTES_MAX + 1));
  return { lease: lease.toString(16), value: excerptOf(beginning.toString("latin1")) };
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
