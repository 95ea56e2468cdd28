// The options of `put`, `get` and `delete`, and the requests that they become.
import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  type DeleteRangeRequestSchema,
  type PutRequestSchema,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RangeRequestSchema,
} from "../../protocol/etcd/proto/index.ts";
import { type Bytes, type KeySelection, keyRange, toBytes } from "./key-value.ts";

export interface PutOptions {
  /** The lease to attach the key to; it must exist. Default: the key has no lease afterwards. */
  readonly lease?: bigint | undefined;
  /** Return the key's previous state. */
  readonly prevKv?: boolean | undefined;
  /** Keep the value, for an existing key: the value given must be empty. */
  readonly ignoreValue?: boolean | undefined;
  /** Keep the lease, for an existing key: `lease` must not be given. */
  readonly ignoreLease?: boolean | undefined;
}

export interface GetOptions extends KeySelection {
  /** The maximum number of keys; 0: no limit. */
  readonly limit?: number | undefined;
  /** Read at this revision; 0: the current one. */
  readonly revision?: number | undefined;
  readonly sortBy?: "key" | "version" | "create" | "mod" | "value" | undefined;
  readonly order?: "ascend" | "descend" | undefined;
  /** Read from the member's own store, without asking the leader: faster, but possibly stale. */
  readonly serializable?: boolean | undefined;
  /** Without values. */
  readonly keysOnly?: boolean | undefined;
  /** Without keys: `count` only. */
  readonly countOnly?: boolean | undefined;
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

export interface DeleteOptions extends KeySelection {
  /** Return the deleted keys and values. */
  readonly prevKv?: boolean | undefined;
}

const SORT_TARGETS = {
  key: RangeRequest_SortTarget.KEY,
  version: RangeRequest_SortTarget.VERSION,
  create: RangeRequest_SortTarget.CREATE,
  mod: RangeRequest_SortTarget.MOD,
  value: RangeRequest_SortTarget.VALUE,
};

export function toPutRequest(key: Bytes, value: Bytes, options: PutOptions): MessageInitShape<typeof PutRequestSchema> {
  return {
    key: toBytes(key),
    value: toBytes(value),
    lease: options.lease ?? 0n,
    prevKv: options.prevKv ?? false,
    ignoreValue: options.ignoreValue ?? false,
    ignoreLease: options.ignoreLease ?? false,
  };
}

export function toRangeRequest(key: Bytes, options: GetOptions): MessageInitShape<typeof RangeRequestSchema> {
  return {
    ...keyRange(key, options),
    limit: BigInt(options.limit ?? 0),
    revision: BigInt(options.revision ?? 0),
    sortOrder: sortOrder(options),
    sortTarget: SORT_TARGETS[options.sortBy ?? "key"],
    serializable: options.serializable ?? false,
    keysOnly: options.keysOnly ?? false,
    countOnly: options.countOnly ?? false,
    minModRevision: BigInt(options.minModRevision ?? 0),
    maxModRevision: BigInt(options.maxModRevision ?? 0),
    minCreateRevision: BigInt(options.minCreateRevision ?? 0),
    maxCreateRevision: BigInt(options.maxCreateRevision ?? 0),
  };
}

/** `sortBy` implies ascending order. Without an order, etcd would apply the limit before it sorts. */
function sortOrder({ order, sortBy }: GetOptions): RangeRequest_SortOrder {
  if (order === "descend") return RangeRequest_SortOrder.DESCEND;
  if (order === "ascend" || (sortBy !== undefined && sortBy !== "key")) return RangeRequest_SortOrder.ASCEND;
  return RangeRequest_SortOrder.NONE;
}

export function toDeleteRequest(key: Bytes, options: DeleteOptions): MessageInitShape<typeof DeleteRangeRequestSchema> {
  return { ...keyRange(key, options), prevKv: options.prevKv ?? false };
}
