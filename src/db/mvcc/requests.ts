// The requests and results of a store, as data. The names are etcd's; omitted fields have proto3's defaults.
//
// Besides etcd's ordinary leases, there are "key leases": a put with a TTL grants one for its key (key-leases.ts).
import type { CounterRefusal } from "../../base/index.ts";
import type { LeaseId, StoredKeyValue } from "./key-value.ts";

export type SortTarget = "key" | "version" | "create" | "mod" | "value";

/** Reads one key, or with `rangeEnd` a range: see `keyInterval` in key-index.ts. */
export interface RangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  /** The maximum number of keys to return. 0 or less means no limit. */
  readonly limit?: number;
  /** The revision to read. 0 or less means the current revision. */
  readonly revision?: number;
  readonly sortOrder?: "none" | "ascend" | "descend";
  readonly sortTarget?: SortTarget;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export interface StoreRangeResult {
  /** The store's revision at the time of the read, for the response header. */
  readonly revision: number;
  readonly kvs: StoredKeyValue[];
  /** Whether the limit has excluded keys from the result. */
  readonly more: boolean;
  /** The number of keys in the range, regardless of limit and filters. */
  readonly count: number;
}

export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease?: LeaseId;
  /**
   * Makes the key expire after this time. The key keeps its key lease if it has one, and otherwise gets a new key lease
   * with the id `lease`. Ignored if a lease with that id already exists.
   */
  readonly ttlSeconds?: number;
  /** Makes `ttlSeconds` grant a new key lease even if the key has one. The old lease is left without a key. */
  readonly replacesLease?: boolean;
  /** An alternative to `ttlSeconds`: grants `lease` as an ordinary lease with this TTL. Fails if the lease exists. */
  readonly grantSeconds?: number;
  readonly prevKv?: boolean;
  /** These two options keep the key's current value or lease. The put is rejected if the key doesn't exist. */
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
}

/** Whether a put keeps the value or the lease of its key. */
export function needsExistingKey({ ignoreValue, ignoreLease }: PutRequest): boolean {
  return ignoreValue === true || ignoreLease === true;
}

export interface StorePutResult {
  readonly revision: number;
  readonly prevKv?: StoredKeyValue;
  /** The TTL of the ordinary lease that the put has granted. */
  readonly grantedSeconds?: number;
}

/** Adds to a counter (base/counter.ts). An existing key keeps its lease. */
export interface IncrementRequest {
  readonly key: Uint8Array;
  readonly delta: number;
  /** If the increment creates the key, it also grants this key lease. It then fails if the lease id is in use. */
  readonly expiry?: { readonly lease: LeaseId; readonly ttlSeconds: number };
}

export interface StoreIncrementResult {
  readonly revision: number;
  readonly value: number;
  readonly lease: LeaseId;
  /** If `lease` is a key lease, the time from the command until its deadline; 0 if that has passed. */
  readonly remainingMs?: number;
}

export interface DeleteRangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly prevKv?: boolean;
}

export interface StoreDeleteResult {
  readonly revision: number;
  readonly deleted: number;
  readonly prevKvs: StoredKeyValue[];
}

/** A condition on one key, or with `rangeEnd` on all keys of a range. */
export type Compare = CompareTarget & {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly result: "equal" | "greater" | "less" | "not-equal";
};

/** What the key's version, revision, value or lease is compared with. */
export type CompareTarget =
  | { readonly target: "version" | "create" | "mod"; readonly operand: number }
  | { readonly target: "value"; readonly operand: Uint8Array }
  | { readonly target: "lease"; readonly operand: LeaseId };

/** Atomically executes `success` if all conditions in `compare` hold, and otherwise `failure`. */
export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

export type RequestOp =
  | { readonly type: "range"; readonly request: RangeRequest }
  | { readonly type: "put"; readonly request: PutRequest }
  | { readonly type: "delete-range"; readonly request: DeleteRangeRequest }
  | { readonly type: "txn"; readonly request: TxnRequest };

export interface StoreTxnResult {
  /** The revision for the response header. It is 0 in a nested transaction, as in etcd. */
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}

export type ResponseOp =
  | { readonly type: "range"; readonly response: StoreRangeResult }
  | { readonly type: "put"; readonly response: StorePutResult }
  | { readonly type: "delete-range"; readonly response: StoreDeleteResult }
  | { readonly type: "txn"; readonly response: StoreTxnResult };

/** The reason why the store rejected a request. A rejected request changes nothing. */
export type StoreRefusal =
  | "compacted"
  | "future-revision"
  | "key-not-found"
  | "lease-not-found"
  | "lease-exists"
  | "key-not-provided"
  | "value-provided"
  | "lease-provided"
  | "too-many-operations"
  | "duplicate-key"
  | "lease-ttl-too-large"
  | CounterRefusal
  /** A transaction visits more keys than allowed. */
  | "txn-too-large"
  /** The response of a read-only transaction exceeds the memory limit (response-records.ts). */
  | "answer-too-large"
  /** A snapshot from the leader has replaced the store during the read. */
  | "store-replaced";

export interface Refused {
  readonly refused: StoreRefusal;
}

export const refuse = (refused: StoreRefusal): Refused => ({ refused });

/** Whether a result is a refusal. */
export function isRefused(result: object): result is Refused {
  return "refused" in result;
}

/** A command in the log. Applying it is a function of the state and the command. */
export type Command =
  | ({ readonly type: "put"; readonly request: PutRequest } & Partial<Timed>)
  | { readonly type: "delete-range"; readonly request: DeleteRangeRequest }
  | ({ readonly type: "increment"; readonly request: IncrementRequest } & Partial<Timed>)
  | TxnCommand
  | { readonly type: "compact"; readonly revision: number }
  | { readonly type: "lease-grant"; readonly id: LeaseId; readonly ttlSeconds: number }
  | RevokeCommand
  | { readonly type: "lease-checkpoint"; readonly checkpoints: readonly LeaseCheckpoint[] }
  | ExpireCommand;

/** The timestamp of a command that depends on time, such as one that sets or checks the deadline of a key lease. */
interface Timed {
  /** The cluster's time, which the leader fills in. */
  readonly timeMs: number;
}

export interface RevokeCommand extends Partial<Timed> {
  readonly type: "lease-revoke";
  readonly id: LeaseId;
  /**
   * Also prevents puts from granting this id for at least this long (barred-ids.ts). With this field, the command
   * succeeds even if the lease does not exist.
   */
  readonly barMs?: number;
}

/** Revokes expired key leases, and deletes their keys in one revision. */
export interface ExpireCommand extends Timed {
  readonly type: "lease-expire";
  /** The maximum number of leases to revoke among those whose deadline is before `timeMs`, earliest first. */
  readonly countMax: number;
  /** Additional leases to revoke, provided that they are still key leases without a key. */
  readonly orphans: readonly LeaseId[];
}

export interface TxnCommand extends Partial<Timed> {
  readonly type: "txn";
  readonly request: TxnRequest;
  /** How many keys its comparisons, ranges and deletions may visit; unlimited if omitted, as in old logs. */
  readonly visitsMax?: number;
}

/** The remaining TTL of a lease, as measured by the leader. 0 means that the lease was renewed to its full TTL. */
export interface LeaseCheckpoint {
  readonly id: LeaseId;
  readonly remainingSeconds: number;
}

/** The result of a command of the same type. */
export type CommandResult =
  | ({ readonly type: "put" } & StorePutResult)
  | ({ readonly type: "increment" } & StoreIncrementResult)
  | ({ readonly type: "delete-range" } & StoreDeleteResult & Truncatable)
  | ({ readonly type: "txn" } & StoreTxnResult & Truncatable)
  | { readonly type: "compact" | "lease-revoke" | "lease-checkpoint"; readonly revision: number }
  | { readonly type: "lease-expire"; readonly revision: number; readonly expired: number }
  | { readonly type: "lease-grant"; readonly revision: number; readonly id: LeaseId; readonly ttlSeconds: number };

interface Truncatable {
  /** Set if the command was executed, but its result was truncated at the memory limit (response-records.ts). */
  readonly isCut?: true;
}

/** One change of one key. A deletion's `kv` has only the key and, as modRevision, the revision of the deletion. */
export interface KeyEvent {
  readonly type: "put" | "delete";
  readonly kv: StoredKeyValue;
}

/** What a command did: its result, and the changes of its revision, in order. */
export interface Applied {
  readonly result: CommandResult | Refused;
  /** Empty if there are more than `keptEventsMax` (thresholds.ts): watchers then read them from the history. */
  readonly events: readonly KeyEvent[];
}
