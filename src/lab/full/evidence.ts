// The evidence of a run: everything that its clients did and observed, as plain data for the checkers in judges/. Times
// are in virtual ms, without clock skew.
//
// Every call has a unique value that no other call writes. The store's history therefore shows whether each
// write was applied, and how often.
import type { CallOptions, GetOptions, RpcCode, WatchOptions } from "../../client/index.ts";
import type { TransactionOutput, TransactionStep } from "../checker/index.ts";
import type { SeenEvent } from "./judges/events.ts";
import type { LeasedKey } from "./judges/leases.ts";
import type { PrefixAccess, RunUser } from "./users.ts";

/** One call of a key-value method of the client, with all its retries. */
export interface RecordedCall {
  readonly app: string;
  readonly user: RunUser;
  readonly name: string;
  readonly access: PrefixAccess;
  readonly uniqueValue: string;
  readonly invokedAt: number;
  /** The call's effect, as far as the caller knows. Empty for a read that need not be linearizable. */
  steps: readonly TransactionStep[];
  /** Undefined if the outcome is unknown. */
  outcome: CallAnswer | CallRefusal | undefined;
}

export interface CallAnswer {
  readonly type: "answered";
  readonly at: number;
  readonly output: TransactionOutput;
  /** Undefined if the method reports none. */
  readonly revision: number | undefined;
}

/** A definite failure. Any error other than IndeterminateError guarantees that nothing was applied. */
export interface CallRefusal {
  readonly type: "refused";
  readonly at: number;
  readonly code: RpcCode;
  readonly message: string;
}

/** A unary call of any service that has failed, after all its retries. */
export interface FailedCall extends Omit<CallRefusal, "type"> {
  readonly path: string;
  readonly kind: CallOptions["kind"];
  /** Whether the client has credentials, so that the call may include authentication requests. */
  readonly hasCredentials: boolean;
  /** Infinity if the calling process may be paused. */
  readonly timeoutMs: number;
  readonly invokedAt: number;
  readonly isIndeterminate: boolean;
}

/** A call that reads or changes a one-bit register, such as the existence of a lease. The bit is initially clear. */
export interface RegisterCall {
  readonly register: string;
  readonly name: string;
  /** The value of the bit before the call, if the response reveals it. */
  readonly found?: boolean | undefined;
  /** The value that the call writes, or undefined for a read. */
  readonly newValue?: boolean | undefined;
  readonly invokedAt: number;
  /** The time of the response, or undefined if the outcome is unknown. */
  readonly at?: number;
}

/** A key and its state. A long value is reduced to its unique ID (values.ts). */
export interface SeenKey {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/** The arguments of a get, as text. */
export interface RangeQuery extends Omit<GetOptions, "rangeEnd" | "fromKey" | "revision" | "serializable"> {
  readonly key: string;
  readonly rangeEnd?: string;
}

/**
 * Keys that a client observed: the result of a get, the previous values returned by a write, a watch event, or an
 * election's leader.
 */
export interface RangeReading {
  readonly reader: string;
  readonly query: RangeQuery;
  /** Undefined if the response does not include its revision. */
  readonly revision: number | undefined;
  /**
   * A lower bound on the revision. For a linearizable read, this is the newest revision known when the read started.
   */
  readonly notBefore?: number;
  /** An upper bound on the revision, used if `revision` is undefined. */
  readonly notAfter?: number | undefined;
  /** If true, only lock or election contenders count among the keys under the query's prefix. */
  readonly onlyContenders?: boolean;
  /** Only the fields that are present are checked. */
  readonly kvs: readonly Partial<SeenKey>[];
  readonly count?: number;
  readonly more?: boolean;
}

/** The events received by one Watcher, or by one call of `history`. */
export interface RecordedWatch {
  readonly app: string;
  readonly query: Pick<RangeQuery, "key" | "prefix"> & Pick<WatchOptions, "without">;
  /** Undefined if the member chose the start revision, which happened before `readyAt`. */
  readonly startRevision: number | undefined;
  readonly readyAt: number;
  /** The events of each step of the iteration. */
  readonly batches: (readonly SeenEvent[])[];
  /** The revision up to which the watcher was told that it had received all events. */
  progress?: number;
  /** For a watcher that depends on a temporarily granted role, the time at which each value arrived. */
  readonly arrivalTimes?: Map<string, number>;
  /** The revision in the CompactedError that ended the watch. */
  compactRevision?: number;
}

/** A result that its caller can predict, because no other caller changes the state behind it. */
export interface Expectation {
  readonly subject: string;
  readonly actual: unknown;
  readonly expected: unknown;
  readonly at: number;
}

/** An error that neither the request nor the faults of the run explain. */
export interface UnexplainedError {
  readonly text: string;
  readonly at: number;
}

/**
 * A fencing token at a moment when it was current: its holder's `lost` signal wasn't aborted, or an observer had just
 * received it.
 */
export interface FenceSighting {
  /** Sightings of one series are ordered: those of all holders of a lock or a leadership, or those of one observer. */
  readonly series: string;
  readonly app: string;
  readonly fence: number;
  readonly at: number;
}

/**
 * A period in which the user bob may have had ann's role. It starts when the grant is invoked, and ends when the
 * revocation returns.
 */
export interface TemporaryGrant {
  readonly from: number;
  until: number;
}

/** An unauthorized call that a member served instead of rejecting. */
export interface UnauthorizedCall {
  readonly caller: string;
  readonly action: string;
  readonly member: string;
  readonly at: number;
}

/** The balances of all accounts, as one transaction or one state of a live map showed them. */
export interface AccountAudit {
  readonly reader: string;
  readonly balances: readonly number[];
  readonly at: number;
}

/** One call of `once`. */
export interface JobCall {
  readonly key: string;
  readonly mode: "skip" | "rerun";
  /** The number of times that this call started the job. */
  runs: number;
  /** Whether the call settled in a run without faults, with its client open, and its job was not told to stop. */
  isUndisturbed: boolean;
  /** Whether the call's result guarantees that the job's key exists. */
  mustBeRecorded: boolean;
}

/** A write to a key that may have a TTL. Its `value`, or the `delta` of an increment, is unique among all writes. */
export interface ExpiringWrite {
  readonly method: string;
  readonly key: string;
  readonly value?: string;
  readonly delta?: number;
  readonly ttlSeconds: number | undefined;
  /** Whether the write preserves the lease and the deadline of an existing key. */
  readonly keepsDeadline: boolean;
  readonly invokedAt: number;
  /** Undefined if the outcome is unknown. */
  outcome: ExpiringAnswer | "refused" | undefined;
}

export interface ExpiringAnswer {
  readonly at: number;
  /** Only the fields that are present are checked. */
  readonly value?: string | undefined;
  readonly lease?: bigint | undefined;
  /** The expiry time in the response, or Infinity for a permanent key. */
  readonly expiresAt?: number | undefined;
}

/** A linearizable read that has found a key. */
export interface KeySighting {
  readonly key: string;
  readonly modRevision: number;
  readonly invokedAt: number;
}

export class RunEvidence {
  readonly expiringWrites: ExpiringWrite[] = [];
  readonly sightings: KeySighting[] = [];
  /**
   * How far cluster time may be ahead of or behind true time, according to the documented limits of TTLs. `behind` is
   * Infinity if faults may have delayed messages.
   */
  readonly clockErrorMs = { ahead: 0, behind: 0 };
  /**
   * The store's full history, as received by the witness (a watcher on all keys). It is checked against all other
   * evidence.
   */
  readonly log: (SeenEvent & { readonly lease?: bigint })[] = [];
  /** When the witness received each revision. */
  readonly seenAt = new Map<number, number>();
  /** Keyed by each call's unique value. */
  readonly calls = new Map<string, RecordedCall>();
  readonly failures: FailedCall[] = [];
  readonly registerCalls: RegisterCall[] = [];
  readonly readings: RangeReading[] = [];
  readonly watches: RecordedWatch[] = [];
  /** In order of time. */
  readonly fences: FenceSighting[] = [];
  readonly leasedKeys: LeasedKey[] = [];
  readonly audits: AccountAudit[] = [];
  readonly jobs: JobCall[] = [];
  readonly expectations: Expectation[] = [];
  readonly unexplainedErrors: UnexplainedError[] = [];
  readonly temporaryGrants: TemporaryGrant[] = [];
  readonly unauthorizedCalls: UnauthorizedCall[] = [];
  /** The writes of a run with automatic compaction, in order, each with the time until which it may not be compacted. */
  readonly retainedWrites: { readonly revision: number; readonly retainedUntil: number }[] = [];
  /** The automatic compactions, in order, each with the time at which it was first seen on a member. */
  readonly autoCompactions: { readonly revision: number; readonly seenAt: number }[] = [];
  /** For each activity that must recover after the faults, the start time of its latest successful request. */
  readonly lastSuccessAt = new Map<string, number>();
  /** The highest revision that the operator has asked to compact. */
  compactedAtMost = 0;
  /** The highest revision in any write response. */
  acknowledgedRevision = 1;
  /** The revision at which authentication was enabled, or undefined if the run does not use authentication. */
  authRevision: number | undefined;

  /** The newest revision in `log`. An empty store is at revision 1. */
  get revision(): number {
    return this.log.at(-1)?.revision ?? 1;
  }

  /** A linearizable read that begins now must show at least this revision. */
  get latestKnownRevision(): number {
    return Math.max(this.revision, this.acknowledgedRevision);
  }
}
