// The requests and results of a store, as data. The names are etcd's; omitted fields have proto3's defaults.
import type { CounterRefusal } from "../../base/index.ts";
import type { LeaseId, StoredKeyValue } from "./key-value.ts";

export type SortTarget = "key" | "version" | "create" | "mod" | "value";

/** Reads one key, or with `rangeEnd` a range: see keyInterval. */
export interface RangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  /** At most this many keys; 0 (or less) is no limit. */
  readonly limit?: number;
  /** Read as of this revision; 0 (or less) is now. */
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
  /** The store's revision when it was read, for the header. */
  readonly revision: number;
  readonly kvs: readonly StoredKeyValue[];
  /** The limit cut keys off. */
  readonly more: boolean;
  /** All keys in the range, regardless of limit and filters. */
  readonly count: number;
}

export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease?: LeaseId;
  /**
   * If `lease` doesn't exist, the key expires after this time. It keeps its key lease if it has one, and otherwise gets
   * one with the id `lease`.
   */
  readonly ttlSeconds?: number;
  /** With `ttlSeconds`: the key doesn't keep its key lease, which becomes an orphan. */
  readonly replacesLease?: boolean;
  /** Instead of `ttlSeconds`: grants `lease` as an ordinary lease with this TTL. Refused if it exists. */
  readonly grantSeconds?: number;
  readonly prevKv?: boolean;
  /** Keep the key's value, or its lease; refused if the key doesn't exist. */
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
  /** The key lease of a key that the command creates. Refused if a lease has that id. */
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
  readonly prevKvs: readonly StoredKeyValue[];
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

/** Executes `success` if all of `compare` hold before the transaction, otherwise `failure`; as one change. */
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
  /** For the header; 0 in a nested transaction, as in etcd. */
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}

export type ResponseOp =
  | { readonly type: "range"; readonly response: StoreRangeResult }
  | { readonly type: "put"; readonly response: StorePutResult }
  | { readonly type: "delete-range"; readonly response: StoreDeleteResult }
  | { readonly type: "txn"; readonly response: StoreTxnResult };

/** Why a request was refused. It changed nothing. */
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
  /** Only for transactions that just read. */
  | "answer-too-large"
  /** A snapshot from the leader has replaced the store during the read. */
  | "store-replaced";

export interface Refused {
  readonly refused: StoreRefusal;
}

export const refuse = (refused: StoreRefusal): Refused => ({ refused });

/** Whether a result is a refusal. */
export function isRefused(answer: object): answer is Refused {
  return "refused" in answer;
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

/** A command that sets or checks the deadline of a key lease, or bars an id. */
interface Timed {
  /** The cluster's time, which the leader fills in. */
  readonly timeMs: number;
}

export interface RevokeCommand extends Partial<Timed> {
  readonly type: "lease-revoke";
  readonly id: LeaseId;
  /** Also bars the id for at least so long (barred-ids.ts). Such a command succeeds even if there is no lease. */
  readonly barMs?: number;
}

/** Ends key leases, and deletes their keys in one revision. */
export interface ExpireCommand extends Timed {
  readonly type: "lease-expire";
  /** It ends so many of those whose deadline is before `timeMs`, the earliest first. */
  readonly countMax: number;
  /** It also ends these, if they are still key leases without a key. */
  readonly orphans: readonly LeaseId[];
}

export interface TxnCommand extends Partial<Timed> {
  readonly type: "txn";
  readonly request: TxnRequest;
  /** How many keys its comparisons, ranges and deletions may visit; unlimited if omitted, as in old logs. */
  readonly visitsMax?: number;
}

/** How long a lease had left at the leader's last checkpoint; 0: it was renewed since. */
export interface LeaseCheckpoint {
  readonly id: LeaseId;
  readonly remainingSeconds: number;
}

/** The result of a command of the same type. */
export type CommandResult =
  | ({ readonly type: "put" } & StorePutResult)
  | ({ readonly type: "increment" } & StoreIncrementResult)
  | ({ readonly type: "delete-range" } & StoreDeleteResult & Cut)
  | ({ readonly type: "txn" } & StoreTxnResult & Cut)
  | { readonly type: "compact" | "lease-revoke" | "lease-checkpoint"; readonly revision: number }
  | { readonly type: "lease-expire"; readonly revision: number; readonly expired: number }
  | { readonly type: "lease-grant"; readonly revision: number; readonly id: LeaseId; readonly ttlSeconds: number };

interface Cut {
  /** The command was executed, but the result is too large: records are missing. */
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
  /** Empty if there are more than EVENTS_MAX: watchers then read them from the history. */
  readonly events: readonly KeyEvent[];
}
