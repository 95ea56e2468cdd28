// Requests on keys, from a program's options to messages, and the answers back.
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
  /** The lease to attach the key to; must exist. Left out: the key has none afterwards. */
  readonly lease?: bigint | undefined;
  /** Answer with what the key was. */
  readonly prevKv?: boolean | undefined;
  /** Keep the value, for an existing key: the value given must be empty. */
  readonly ignoreValue?: boolean | undefined;
  /** Keep the lease, for an existing key: `lease` must not be given. */
  readonly ignoreLease?: boolean | undefined;
}

export interface GetOptions extends KeySelection {
  /** At most so many keys; 0: all. */
  readonly limit?: number | undefined;
  /** As it stood at this revision; 0: newest. */
  readonly revision?: number | undefined;
  readonly sortBy?: "key" | "version" | "create" | "mod" | "value" | undefined;
  readonly order?: "ascend" | "descend" | undefined;
  /** Answered by the member asked from what it has: faster, and perhaps stale. */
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
  /** Answer with what was deleted. */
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

/** A limit cuts before an unordered answer is sorted by anything but the key: a program that sorts means the order. */
function sortOrder({ order, sortBy }: GetOptions): RangeRequest_SortOrder {
  if (order === "descend") return RangeRequest_SortOrder.DESCEND;
  if (order === "ascend" || (sortBy !== undefined && sortBy !== "key")) return RangeRequest_SortOrder.ASCEND;
  return RangeRequest_SortOrder.NONE;
}

export function toDeleteRequest(key: Bytes, options: DeleteOptions): MessageInitShape<typeof DeleteRangeRequestSchema> {
  return { ...keyRange(key, options), prevKv: options.prevKv ?? false };
}
