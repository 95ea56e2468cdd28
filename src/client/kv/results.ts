// The results of KV calls.
import type { Header, KeyValue } from "./key-value.ts";

export interface PutResult {
  readonly header: Header;
  /** The key's previous state, if `prevKv` was requested and the key existed. */
  readonly prevKv: KeyValue | undefined;
  /** @internal The TTL of the ordinary lease that the put has granted. */
  readonly grantedTtlSeconds?: number;
}

export interface GetResult {
  readonly header: Header;
  readonly kvs: readonly KeyValue[];
  /** There are more keys in the range than `limit`. */
  readonly more: boolean;
  /** The number of keys in the range, regardless of the limit and the revision filters. */
  readonly count: number;
}

export interface DeleteResult {
  readonly header: Header;
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}

export type OperationResult =
  | ({ readonly type: "put" } & PutResult)
  | ({ readonly type: "get" } & GetResult)
  | ({ readonly type: "delete" } & DeleteResult)
  | ({ readonly type: "txn" } & TxnResult);

export interface TxnResult {
  readonly header: Header;
  /** The conditions held. */
  readonly succeeded: boolean;
  /** One for each operation of the branch that was taken. */
  readonly responses: readonly OperationResult[];
}

export interface IncrementResult {
  readonly value: number;
  readonly lease: bigint;
  /** The time until the key expires. Undefined without a lease, and for an ordinary one. */
  readonly remainingMs: number | undefined;
}
