// The options of `put`, `get` and `delete`, and the requests that they become.
import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  type DeleteRangeRequestSchema,
  type PutRequestSchema,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RangeRequestSchema,
} from "../../protocol/etcd/proto/index.ts";
import {
  checkOptions,
  type Identified,
  idOf,
  is,
  isObject,
  isOn,
  type OptionRules,
  orNone,
  rule,
} from "../arguments.ts";
import { type Bytes, KEY_SELECTION, type KeySelection, keyRange, toBytes } from "./key-value.ts";

export interface PutOptions {
  /** The lease to attach the key to; it must exist. Default: the key has no lease afterwards. */
  readonly lease?: bigint | undefined;
  /** Return the key's previous state. */
  readonly prevKv?: boolean | undefined;
  /** Keep the key's current value. The key must exist, and the value that you pass must be empty. */
  readonly ignoreValue?: boolean | undefined;
  /** Keep the key's current lease. The key must exist, and `lease` must not be set. */
  readonly ignoreLease?: boolean | undefined;
}

/** The options of `op.put`. They are the same as PutOptions, except that `lease` may also be a lease object. */
export interface PutOperationOptions extends Omit<PutOptions, "lease"> {
  /** The lease to attach the key to, or its id; it must exist. Default: the key has no lease afterwards. */
  readonly lease?: Identified | undefined;
}

export interface GetOptions extends KeySelection {
  /** The maximum number of keys to return. Default: 0, which means no limit. */
  readonly limit?: number | undefined;
  /** The revision to read at. Default: 0, which means the current revision. */
  readonly revision?: number | undefined;
  /** The field to sort by. "create" and "mod" mean `createRevision` and `modRevision`. Default: "key". */
  readonly sortBy?: "key" | "version" | "create" | "mod" | "value" | undefined;
  /** The sort direction. Default: "ascend". */
  readonly order?: "ascend" | "descend" | undefined;
  /**
   * Read from the member's own store, without asking the leader: faster, but possibly stale. In a `txn`, it has an
   * effect only if every operation is a get with this option.
   */
  readonly serializable?: boolean | undefined;
  /** Return the keys without their values. */
  readonly keysOnly?: boolean | undefined;
  /** Return only `count`, and no keys. */
  readonly countOnly?: boolean | undefined;
  /** Return only keys that were last modified at or after this revision. */
  readonly minModRevision?: number | undefined;
  /** Return only keys that were last modified at or before this revision. */
  readonly maxModRevision?: number | undefined;
  /** Return only keys that were created at or after this revision. */
  readonly minCreateRevision?: number | undefined;
  /** Return only keys that were created at or before this revision. */
  readonly maxCreateRevision?: number | undefined;
}

export interface DeleteOptions extends KeySelection {
  /** Return the deleted keys and values. */
  readonly prevKv?: boolean | undefined;
}

// The validation rules for the options above. `orNone` also accepts `false` and "", both meaning "not set".

export const PUT_RULES: OptionRules<PutOperationOptions> = {
  lease: orNone(is.id),
  prevKv: is.flag,
  ignoreValue: is.flag,
  ignoreLease: is.flag,
};

export const GET_RULES: OptionRules<GetOptions> = {
  ...KEY_SELECTION,
  limit: orNone(is.integer),
  revision: orNone(is.integer),
  sortBy: orNone(is.oneOf("key", "version", "create", "mod", "value")),
  // Also accepts "asc", "desc", "ascending" and "descending", in upper or lower case.
  order: orNone(rule('"ascend" or "descend"', (value) => /^(asc|desc)(end|ending)?$/i.test(String(value)))),
  serializable: is.flag,
  keysOnly: is.flag,
  countOnly: is.flag,
  minModRevision: orNone(is.integer),
  maxModRevision: orNone(is.integer),
  minCreateRevision: orNone(is.integer),
  maxCreateRevision: orNone(is.integer),
};

export const DELETE_RULES: OptionRules<DeleteOptions> = { ...KEY_SELECTION, prevKv: is.flag };

const SORT_TARGETS = {
  key: RangeRequest_SortTarget.KEY,
  version: RangeRequest_SortTarget.VERSION,
  create: RangeRequest_SortTarget.CREATE,
  mod: RangeRequest_SortTarget.MOD,
  value: RangeRequest_SortTarget.VALUE,
};

export function toPutRequest(
  key: Bytes,
  value: Bytes,
  options: PutOperationOptions,
): MessageInitShape<typeof PutRequestSchema> {
  return {
    key: toBytes(key),
    value: toBytes(value, "value"),
    lease: options.lease ? idOf("put", "lease", options.lease) : 0n,
    prevKv: isOn(options.prevKv),
    ignoreValue: isOn(options.ignoreValue),
    ignoreLease: isOn(options.ignoreLease),
  };
}

export function toRangeRequest(key: Bytes, options: GetOptions): MessageInitShape<typeof RangeRequestSchema> {
  return {
    ...keyRange(key, options),
    limit: toInt64(options.limit),
    revision: toInt64(options.revision),
    sortOrder: sortOrder(options),
    sortTarget: SORT_TARGETS[options.sortBy || "key"],
    serializable: isOn(options.serializable),
    keysOnly: isOn(options.keysOnly),
    countOnly: isOn(options.countOnly),
    minModRevision: toInt64(options.minModRevision),
    maxModRevision: toInt64(options.maxModRevision),
    minCreateRevision: toInt64(options.minCreateRevision),
    maxCreateRevision: toInt64(options.maxCreateRevision),
  };
}

/** Converts an integer option for a request. An option that is not set becomes 0, which selects the default. */
export function toInt64(option: number | false | "" | null | undefined): bigint {
  const isUnset = option === undefined || option === null || option === false || option === "";
  return isUnset ? 0n : BigInt(option);
}

/**
 * Returns the sort order for a request. Sorting by anything but the key needs an explicit order, because etcd would
 * otherwise apply the limit before it sorts.
 */
function sortOrder({ order, sortBy }: GetOptions): RangeRequest_SortOrder {
  if (order) return /^desc/i.test(order) ? RangeRequest_SortOrder.DESCEND : RangeRequest_SortOrder.ASCEND;
  const isSortedByKey = !sortBy || sortBy === "key";
  return isSortedByKey ? RangeRequest_SortOrder.NONE : RangeRequest_SortOrder.ASCEND;
}

export function toDeleteRequest(key: Bytes, options: DeleteOptions): MessageInitShape<typeof DeleteRangeRequestSchema> {
  return { ...keyRange(key, options), prevKv: isOn(options.prevKv) };
}

/** Validates options like `checkOptions`, but ignores the array index that `keys.map(op.get)` passes. */
export function checkKeyOptions<T extends object>(method: string, options: T, rules: NoInfer<OptionRules<T>>): void {
  if (typeof options !== "number") checkOptions<T>(method, options, rules);
}

/**
 * Throws TypeError with advice if a put operation has `ttlSeconds`. On etcd, a TTL requires a separate lease grant, and
 * `op.put` has no client with which to send it.
 */
export function rejectTtl(method: string, options: PutOperationOptions): void {
  if (!isObject(options) || !Reflect.get(options, "ttlSeconds")) return;
  throw new TypeError(
    `${method}: a transaction can't grant the lease for ttlSeconds in this form; use client.transaction, or pass { lease: await client.grantLease(ttlSeconds) }`,
  );
}
