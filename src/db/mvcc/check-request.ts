// Stateless validation of requests, before they are proposed. The rules and their order are etcd's. Each check returns
// the reason for rejecting the request, or undefined if the request is valid.
import { END_OF_KEYS, type KeyText, NO_BYTES, textOf } from "./bytes.ts";
import { inRange, type KeyInterval, keyInterval } from "./key-index.ts";
import { TTL_SECONDS_MAX } from "./lessor.ts";
import {
  type DeleteRangeRequest,
  type IncrementRequest,
  needsExistingKey,
  type PutRequest,
  type RangeRequest,
  type Refused,
  type RequestOp,
  refuse,
  type StoreRefusal,
  type TxnRequest,
} from "./requests.ts";
import { partsOf } from "./txn-parts.ts";

/** The default limit on the length of a transaction's compare, success and failure lists (etcd's --max-txn-ops). */
export const TXN_OPERATIONS_MAX = 128;

/** The maximum total number of keys that the comparisons, ranges and deletions of a transaction may visit. */
export const TXN_VISITS_MAX = 10_000_000;

export function checkRange({ key }: RangeRequest): Refused | undefined {
  return key.length === 0 ? refuse("key-not-provided") : undefined;
}

export function checkDeleteRange({ key }: DeleteRangeRequest): Refused | undefined {
  return key.length === 0 ? refuse("key-not-provided") : undefined;
}

export function checkPut(request: PutRequest): Refused | undefined {
  const { key, value, lease = 0n, ignoreValue, ignoreLease } = request;
  // A put can ask for a new lease in two ways: an ordinary one (`grantSeconds`), or one for its key (`ttlSeconds`).
  const ttlSeconds = request.grantSeconds ?? request.ttlSeconds;
  if (key.length === 0) return refuse("key-not-provided");
  if (ignoreValue === true && value.length > 0) return refuse("value-provided");
  if (ignoreLease === true && lease !== 0n) return refuse("lease-provided");
  if (ttlSeconds === undefined) return undefined;
  // A put with a TTL grants a lease, so it must supply the id for that lease.
  return lease === 0n ? refuse("lease-not-found") : checkLeaseGrant({ ttlSeconds });
}

export function checkIncrement({ key, delta, expiry }: IncrementRequest): Refused | undefined {
  if (!Number.isSafeInteger(delta)) return refuse("counter-overflow");
  return checkPut({ key, value: NO_BYTES, ...expiry });
}

export function checkLeaseGrant({ ttlSeconds }: { readonly ttlSeconds: number }): Refused | undefined {
  return ttlSeconds > TTL_SECONDS_MAX ? refuse("lease-ttl-too-large") : undefined;
}

/**
 * Validates a transaction. Its compare, success and failure lists may each have `operationsMax` elements. For a nested
 * transaction, that limit is reduced by the length of the parent's longest list. Operations that may be executed
 * together must not put a key twice, or both put and delete it.
 */
export function checkTxn(
  request: TxnRequest,
  { operationsMax = TXN_OPERATIONS_MAX }: { readonly operationsMax?: number } = {},
): Refused | undefined {
  const refused = checkLists(request, operationsMax);
  if (refused !== undefined) return refused;
  return checkOverlaps(request);
}

/** Whether a transaction changes nothing, whatever branches are taken. */
export function isReadOnly(request: TxnRequest): boolean {
  for (const { type } of partsOf(request)) if (type === "put" || type === "delete-range") return false;
  return true;
}

function checkLists({ compare, success, failure }: TxnRequest, operationsMax: number): Refused | undefined {
  const longestList = Math.max(compare.length, success.length, failure.length);
  if (longestList > operationsMax) return refuse("too-many-operations");
  if (compare.some(({ key }) => key.length === 0)) return refuse("key-not-provided");
  for (const op of [...success, ...failure]) {
    const refused = checkOperation(op, operationsMax - longestList);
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

/** The keys that a list of operations may put, and the bounded ranges that it may delete. */
interface Changes {
  readonly puts: Set<KeyText>;
  readonly deletes: KeyInterval[];
}

const DUPLICATE = "duplicate-key" satisfies StoreRefusal;

function checkOverlaps({ success, failure }: TxnRequest): Refused | undefined {
  const overlaps = (ops: readonly RequestOp[]): boolean => changesOf(ops) === DUPLICATE || mayKeepDeleted(ops, []);
  return overlaps(success) || overlaps(failure) ? refuse(DUPLICATE) : undefined;
}

/**
 * Collects the keys that `ops` may change, or returns DUPLICATE if two of the changes overlap. The order is etcd's:
 * first the deletions, then the nested transactions, then the puts. Like etcd, it does not detect a put that overlaps
 * an open-ended deletion, so both are executed.
 */
function changesOf(ops: readonly RequestOp[]): Changes | typeof DUPLICATE {
  const changes: Changes = { puts: new Set(), deletes: [] };
  for (const op of ops) {
    if (op.type !== "delete-range") continue;
    const range = keyInterval(op.request.key, op.request.rangeEnd);
    if (range.to !== END_OF_KEYS) changes.deletes.push(range);
  }
  for (const op of ops) {
    if (op.type !== "txn") continue;
    const success = changesOf(op.request.success);
    const failure = changesOf(op.request.failure);
    if (success === DUPLICATE || failure === DUPLICATE) return DUPLICATE;
    // Only one of the two branches runs, so both may put the same key.
    for (const key of new Set([...success.puts, ...failure.puts])) if (!addPut(changes, key)) return DUPLICATE;
    for (const range of [...success.deletes, ...failure.deletes]) changes.deletes.push(range);
  }
  for (const op of ops) if (op.type === "put" && !addPut(changes, textOf(op.request.key))) return DUPLICATE;
  return changes;
}

/** Records a put of `key`. Returns false if another operation already puts or deletes the key. */
function addPut({ puts, deletes }: Changes, key: KeyText): boolean {
  if (puts.has(key) || deletes.some((range) => inRange(range, key))) return false;
  puts.add(key);
  return true;
}

/**
 * Returns whether some choice of branches deletes a key and then puts it with `ignoreValue` or `ignoreLease`. Such a
 * put has no value or lease to keep: etcd crashes, and we reject the transaction. `deleted` holds the ranges that may
 * be deleted before `ops`. The ranges that `ops` may delete are appended to it.
 */
function mayKeepDeleted(ops: readonly RequestOp[], deleted: KeyInterval[]): boolean {
  for (const { type, request } of ops) {
    if (type === "txn") {
      if (mayEitherKeepDeleted(request, deleted)) return true;
    } else if (type === "delete-range") {
      deleted.push(keyInterval(request.key, request.rangeEnd));
    } else if (type === "put" && needsExistingKey(request)) {
      const key = textOf(request.key);
      if (deleted.some((range) => inRange(range, key))) return true;
    }
  }
  return false;
}

/** Applies `mayKeepDeleted` to both branches of a nested transaction. Neither sees the other's deletions. */
function mayEitherKeepDeleted({ success, failure }: TxnRequest, deleted: KeyInterval[]): boolean {
  const before = deleted.length;
  if (mayKeepDeleted(success, deleted)) return true;
  // Set the success branch's deletions aside while the failure branch is checked.
  const deletedBySuccess = deleted.splice(before);
  if (mayKeepDeleted(failure, deleted)) return true;
  for (const range of deletedBySuccess) deleted.push(range);
  return false;
}
