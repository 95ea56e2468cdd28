// A survey of all leases in a store, and of the locks and elections built on them. It runs in steps, and its result has
// a bounded size.
import { Heap, type Steps } from "../../base/index.ts";
import { isRefused, type KeyInterval, type LeaseId, type StoreReader } from "../../db/mvcc/index.ts";
import type { Contest, Excerpt, ListedLease } from "./status.ts";

export const CONTESTS_LISTED_MAX = 50;
export const LEASES_LISTED_MAX = 30;
const EXCERPT_BYTES_MAX = 1024;
/** About a millisecond. */
const ITEMS_PER_STEP = 1000;

/** Whether the user may read a range, or all keys of a lease. */
export type MayRead = (what: { readonly keys: KeyInterval } | { readonly lease: LeaseId }) => boolean;

/** The keys that compete for one lock or election. */
interface Queue {
  /** The name, and a slash. */
  readonly prefix: string;
  length: number;
}

/**
 * Counts the locks and elections whose whole prefix the user may read, and lists those with the longest queues, by
 * name.
 */
export function* surveyContests(
  store: StoreReader,
  mayRead: MayRead,
): Steps<{ readonly count: number; readonly listed: readonly Contest[] }> {
  const longest = new Shortlist<Queue>(
    CONTESTS_LISTED_MAX,
    (a, b) => b.length - a.length || (a.prefix < b.prefix ? -1 : 1),
  );
  yield* visitQueues(store, (queue) => {
    if (mayRead({ keys: { from: queue.prefix, to: endOf(queue.prefix) } })) longest.offer(queue);
  });
  const queues = longest.take().sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
  const listed: Contest[] = [];
  for (const queue of queues) listed.push(...(yield* contestOf(store, queue)));
  return { count: longest.offered - (queues.length - listed.length), listed };
}

/** Counts the leases that `isShown` accepts, and lists those with the lowest `rankOf`, lowest first. */
export function* rankLeases(
  store: StoreReader,
  { isShown, rankOf }: { readonly isShown: (id: LeaseId) => boolean; readonly rankOf: (id: LeaseId) => number },
): Steps<{ readonly count: number; readonly ids: readonly LeaseId[] }> {
  const lowest = new Shortlist<{ id: LeaseId; rank: number }>(LEASES_LISTED_MAX, (a, b) => a.rank - b.rank);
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
    const prefix = prefixOfEntrant(key, lease);
    if (prefix === undefined) continue;
    let last = open.at(-1);
    for (; last !== undefined && !key.startsWith(last.prefix); last = open.at(-1)) {
      visit(last);
      open.pop();
    }
    if (last?.prefix === prefix) last.length++;
    else open.push({ prefix, length: 1 });
  }
  for (const queue of open) visit(queue);
}

function prefixOfEntrant(key: string, lease: LeaseId): string | undefined {
  const id = lease.toString(16);
  return key.endsWith(`/${id}`) ? key.slice(0, -id.length) : undefined;
}

/**
 * As in db/api/services/wait-queue.ts, the oldest key under the prefix is ahead of all others, whatever its name.
 * Empty: the queue is gone.
 */
function* contestOf(store: StoreReader, { prefix, length }: Queue): Steps<readonly Contest[]> {
  yield;
  const range = { key: Buffer.from(prefix, "latin1"), rangeEnd: Buffer.from(endOf(prefix), "latin1") };
  const found = yield* store.ranging({ ...range, sortTarget: "create", sortOrder: "ascend", limit: 1 });
  const [oldest] = isRefused(found) ? [] : found.kvs;
  if (oldest === undefined) return [];
  const key = Buffer.from(oldest.key).toString("latin1");
  const name = excerptOf(prefix.slice(0, -1));
  if (prefixOfEntrant(key, oldest.lease) !== prefix) return [{ name, waiting: length, blockedBy: excerptOf(key) }];
  const value = excerptOf(Buffer.from(oldest.value).toString("latin1"));
  return [{ name, waiting: length - 1, holder: { lease: oldest.lease.toString(16), value } }];
}

/** The end of the range of a prefix that ends with a slash. */
function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}

function excerptOf(bytes: string): Excerpt {
  return { bytes: bytes.slice(0, EXCERPT_BYTES_MAX), isCut: bytes.length > EXCERPT_BYTES_MAX };
}

/** Keeps the first few of any number of items. */
class Shortlist<Item extends object> {
  offered = 0;
  readonly #sizeMax: number;
  readonly #compare: (a: Item, b: Item) => number;
  /** Its first item is the next to be dropped. */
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
