// What calls on keys resolve with.
import type { Header, KeyValue } from "./key-value.ts";

export interface PutResult {
  readonly header: Header;
  /** What the key was; only with `prevKv`, and if it was there. */
  readonly prevKv: KeyValue | undefined;
}

export interface GetResult {
  readonly header: Header;
  readonly kvs: readonly KeyValue[];
  /** There are more keys in the range than `limit`. */
  readonly more: boolean;
  /** The keys in the range, whatever the limit and the bounds on revisions. */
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
