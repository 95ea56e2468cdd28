// Stateless validation of requests, before they are proposed. The rules and their order are etcd's.
import { type KeyText, textOf } from "./bytes.ts";
import { inRange, type KeyInterval, keyInterval } from "./key-index.ts";
import { TTL_SECONDS_MAX } from "./lessor.ts";
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type Refused,
  type RequestOp,
  refuse,
  type StoreRefusal,
  type TxnRequest,
} from "./requests.ts";
import { partsOf } from "./txn-parts.ts";

/** Operations in a list of a transaction, unless configured otherwise. */
export const TXN_OPERATIONS_MAX = 128;

/** Keys that the comparisons, ranges and deletions of a transaction may visit in total. */
export const TXN_VISITS_MAX = 10_000_000;

export function checkRange({ key }: RangeRequest): Refused | undefined {
  return key.length === 0 ? refuse("key-not-provided") : undefined;
}

export function checkDeleteRange({ key }: DeleteRangeRequest): Refused | undefined {
  return key.length === 0 ? refuse("key-not-provided") : undefined;
}

export function checkPut({ key, value, lease = 0n, ignoreValue, ignoreLease }: PutRequest): Refused | undefined {
  if (key.length === 0) return refuse("key-not-provided");
  if (ignoreValue === true && value.length > 0) return refuse("value-provided");
  return ignoreLease === true && lease !== 0n ? refuse("lease-provided") : undefined;
}

export function checkLeaseGrant({ ttlSeconds }: { readonly ttlSeconds: number }): Refused | undefined {
  return ttlSeconds > TTL_SECONDS_MAX ? refuse("lease-ttl-too-large") : undefined;
}

/**
 * Each of the three lists has at most `operationsMax` elements; a nested transaction has what its parent left over. No
 * key is put twice, or put and deleted, by operations that may be executed together.
 */
export function checkTxn(
  request: TxnRequest,
  { operationsMax = TXN_OPERATIONS_MAX }: { readonly operationsMax?: number } = {},
): Refused | undefined {
  return checkLists(request, operationsMax) ?? checkOverlaps(request);
}

/** Whether a transaction changes nothing, whatever branches are taken. */
export function isReadOnly(request: TxnRequest): boolean {
  for (const { type } of partsOf(request)) if (type === "put" || type === "delete-range") return false;
  return true;
}

function checkLists({ compare, success, failure }: TxnRequest, operationsMax: number): Refused | undefined {
  const operations = Math.max(compare.length, success.length, failure.length);
  if (operations > operationsMax) return refuse("too-many-operations");
  if (compare.some(({ key }) => key.length === 0)) return refuse("key-not-provided");
  for (const op of [...success, ...failure]) {
    const refused = checkOperation(op, operationsMax - operations);
    if (refused !== undefined) return refused;
  }
  return undefined;
}

function checkOperation(op: RequestOp, operationsMax: number): Refused | undefined {
  switch (op.type) {
    case "range":
      return checkRange(op.request);
    case "put":
      return checkPut(op.request);
    case "delete-range":
      return checkDeleteRange(op.request);
    default:
      return checkLists(op.request, operationsMax);
  }
}

/** The keys that a list of operations may put, and the ranges that it may delete. */
interface Changes {
  /** `keeps`: the put has ignoreValue or ignoreLease, so the key must exist. */
  readonly puts: Map<KeyText, { readonly keeps: boolean }>;
  readonly deletes: { readonly range: KeyInterval; readonly isOpen: boolean }[];
}

const DUPLICATE: StoreRefusal = "duplicate-key";

function checkOverlaps({ success, failure }: TxnRequest): Refused | undefined {
  return changesOf(success) === DUPLICATE || changesOf(failure) === DUPLICATE ? refuse(DUPLICATE) : undefined;
}

/** In etcd's order: the deletions of this list, then its nested transactions one by one, then its puts. */
function changesOf(ops: readonly RequestOp[]): Changes | typeof DUPLICATE {
  const changes: Changes = { puts: new Map(), deletes: [] };
  for (const op of ops) {
    if (op.type !== "delete-range") continue;
    const { key, rangeEnd } = op.request;
    changes.deletes.push({ range: keyInterval(key, rangeEnd), isOpen: isOpenEnd(rangeEnd) });
  }
  for (const op of ops) {
    if (op.type !== "txn") continue;
    const [success, failure] = [changesOf(op.request.success), changesOf(op.request.failure)];
    if (typeof success === "string" || typeof failure === "string") return DUPLICATE;
    // The two branches exclude each other, so that both may put a key.
    const puts = [...success.puts, ...[...failure.puts].filter(([key]) => !success.puts.has(key))];
    if (!puts.every(([key, { keeps }]) => addPut(changes, { key, keeps }))) return DUPLICATE;
    changes.deletes.push(...success.deletes, ...failure.deletes);
  }
  for (const op of ops) {
    if (op.type !== "put") continue;
    const keeps = op.request.ignoreValue === true || op.request.ignoreLease === true;
    if (!addPut(changes, { key: textOf(op.request.key), keeps })) return DUPLICATE;
  }
  return changes;
}

function isOpenEnd(rangeEnd: Uint8Array | undefined): boolean {
  return rangeEnd?.length === 1 && rangeEnd[0] === 0;
}

/**
 * False if the key is already put or deleted. etcd misses a put that overlaps an open-ended deletion, and executes
 * both; so do we. But a put that keeps the value or lease can't be executed then: etcd crashes, and we refuse it.
 */
function addPut(
  { puts, deletes }: Changes,
  { key, keeps }: { readonly key: KeyText; readonly keeps: boolean },
): boolean {
  const overlaps = deletes.some(({ range, isOpen }) => (keeps || !isOpen) && inRange(range, key));
  if (puts.has(key) || overlaps) return false;
  puts.set(key, { keeps });
  return true;
}
