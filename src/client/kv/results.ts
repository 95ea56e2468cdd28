// The results of KV calls.
import type { Header, KeyValue } from "./key-value.ts";

export interface PutResult {
  readonly header: Header;
  /** The key's previous state, if `prevKv` was requested and the key existed. */
  readonly prevKv: KeyValue | undefined;
  /** @internal The granted TTL, if the put also granted a lease because its request set `grantTtlSeconds`. */
  readonly grantedTtlSeconds?: number;
}

export interface GetResult {
  readonly header: Header;
  readonly kvs: readonly KeyValue[];
  /** Whether `limit` cut the result short. */
  readonly more: boolean;
  /** The number of keys in the range, regardless of the limit and the revision filters. */
  readonly count: number;
}

export interface DeleteResult {
  readonly header: Header;
  /** The number of keys that were deleted. */
  readonly deleted: number;
  /** The deleted keys and their values, if `prevKv` was requested. */
  readonly prevKvs: readonly KeyValue[];
}

export type OperationResult =
  | ({ readonly type: "put" } & PutResult)
  | ({ readonly type: "get" } & GetResult)
  | ({ readonly type: "delete" } & DeleteResult)
  | ({ readonly type: "txn" } & TxnResult);

export interface TxnResult {
  readonly header: Header;
  /** True if all conditions held and the `do` branch ran, or false if the `otherwise` branch ran. */
  readonly succeeded: boolean;
  /** The result of each operation in the branch that ran, in order. */
  readonly responses: readonly OperationResult[];
}

export interface IncrementResult {
  readonly value: number;
  readonly lease: bigint;
  /**
   * The time until the key expires. It is undefined unless the key's lease was created by a write with `ttlSeconds`.
   */
  readonly remainingMs: number | undefined;
}
