// The evidence of a run: everything that its clients did and saw, as plain data for the judges. Times are true virtual
// ms.
//
// Every call has a mark, a value that no other call writes. So the store's history shows of each write whether it was
// applied, and how often.
import type { CallOptions, GetOptions, RpcCode, WatchOptions } from "../../client/index.ts";
import type { TransactionOutput, TransactionStep } from "../checker/index.ts";
import type { SeenEvent } from "./judges/events.ts";
import type { LeasedKey } from "./judges/leases.ts";
import type { AreaAccess, RunUser } from "./users.ts";

/** One call of a key-value method of the client, with all its retries. */
export interface RecordedCall {
  readonly app: string;
  readonly user: RunUser;
  readonly name: string;
  readonly access: AreaAccess;
  readonly mark: string;
  readonly invokedAt: number;
  /** Its effect, as far as the caller knows. Empty for a read that needn't be linearizable. */
  steps: readonly TransactionStep[];
  /** Undefined: the outcome is unknown. */
  outcome: CallAnswer | CallRefusal | undefined;
}

export interface CallAnswer {
  readonly type: "answered";
  readonly at: number;
  readonly output: TransactionOutput;
  /** Undefined if the method reports none. */
  readonly revision: number | undefined;
}

/** An error other than IndeterminateError, which promises that nothing was applied. */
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
  /** Its client has credentials. */
  readonly signsIn: boolean;
  /** Infinity if its process may be paused. */
  readonly timeoutMs: number;
  readonly invokedAt: number;
  readonly isIndeterminate: boolean;
}

/** A call that reads or changes a register of one bit, which is clear at first. */
export interface RegisterCall {
  readonly register: string;
  readonly name: string;
  /** The bit before the call, if its answer shows that. */
  readonly found?: boolean | undefined;
  /** The bit after a change. */
  readonly leaves?: boolean | undefined;
  readonly invokedAt: number;
  /** Undefined: the outcome is unknown. */
  readonly at?: number;
}

/** A key and its state. A long value is reduced to its mark (values.ts). */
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
 * Keys as an answer showed them: that of a get, or the previous keys of a write, a watch event, or an election's
 * leader.
 */
export interface RangeReading {
  readonly reader: string;
  readonly query: RangeQuery;
  /** Undefined: the answer doesn't name its revision. */
  readonly revision: number | undefined;
  /** The revision is at least this one. For a linearizable read: the newest that was known when the read began. */
  readonly notBefore?: number;
  /** A revision that the answer doesn't name is at most this one. */
  readonly notAfter?: number | undefined;
  /** Only contenders count among the keys under the query's prefix. */
  readonly isOfQueue?: boolean;
  /** Only the fields that the answer has are judged. */
  readonly kvs: readonly Partial<SeenKey>[];
  readonly count?: number;
  readonly more?: boolean;
}

/** The life of one Watcher, or one call of `history`. */
export interface RecordedWatch {
  readonly app: string;
  readonly query: Pick<RangeQuery, "key" | "prefix"> & Pick<WatchOptions, "without">;
  /** Undefined: the member chose it, before `readyAt`. */
  readonly startRevision: number | undefined;
  readonly readyAt: number;
  /** The events of each step of the iteration. */
  readonly batches: (readonly SeenEvent[])[];
  /** It was told that it has all events up to this revision. */
  progress?: number;
  /** Only for a watcher that needs the loan: when it received each mark. */
  readonly borrowed?: Map<string, number>;
  /** The revision of the CompactedError that ended it. */
  compactRevision?: number;
}

/** A result that its caller can predict, because no other caller changes the state behind it. */
export interface Prediction {
  readonly subject: string;
  readonly actual: unknown;
  readonly expected: unknown;
  readonly at: number;
}

/** An error that neither the request nor the faults of the run explain. */
export interface StrayError {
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
 * A time in which bob may have had ann's role: from the call that granted it, until the return of the call that revoked
 * it.
 */
export interface RoleLoan {
  readonly from: number;
  until: number;
}

/** A call that needs root, by another caller, which got an answer. */
export interface Trespass {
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
  /** How often it has started the job. */
  runs: number;
  /** It has settled in a run without faults, and its client stayed open. A cancellation is no disturbance. */
  isUndisturbed: boolean;
  /** It has settled in a way which promises that the job's key exists. */
  owesRecord: boolean;
}

/** A write of a key that may get a TTL. Its `value`, or the `delta` of an increment, is that of no other write. */
export interface ExpiringWrite {
  readonly method: string;
  readonly key: string;
  readonly value?: string;
  readonly delta?: number;
  readonly ttlSeconds: number | undefined;
  /** If the key exists, its lease and its deadline stay. */
  readonly keepsDeadline: boolean;
  readonly invokedAt: number;
  /** Undefined: it is unknown. */
  outcome: ExpiringAnswer | "refused" | undefined;
}

export interface ExpiringAnswer {
  readonly at: number;
  /** Only the fields that the answer has are judged. */
  readonly value?: string | undefined;
  readonly lease?: bigint | undefined;
  /** The deadline that the answer names. Infinity: none. */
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
   * How far the cluster's time may be ahead of the true time, or behind it, by the documented limits of TTLs. Infinity:
   * faults have held up messages.
   */
  readonly clockErrorMs = { ahead: 0, behind: 0 };
  /** The store's whole history, as the witness received it. The judges check it against all other evidence. */
  readonly log: (SeenEvent & { readonly lease?: bigint })[] = [];
  /** When the witness received each revision. */
  readonly seenAt = new Map<number, number>();
  /** By mark. */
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
  readonly predictions: Prediction[] = [];
  readonly strayErrors: StrayError[] = [];
  readonly loans: RoleLoan[] = [];
  readonly trespasses: Trespass[] = [];
  /** For each activity that expects service: when the newest request began that it has seen succeed. */
  readonly servedAt = new Map<string, number>();
  /** The highest revision that the operator has asked to compact. */
  compactedAtMost = 0;
  /** The newest revision in an answer to a write. */
  acknowledged = 1;
  /** The revision at which authentication was turned on. Undefined: it is off. */
  authRevision: number | undefined;

  /** The newest revision in `log`. An empty store is at revision 1. */
  get revision(): number {
    return this.log.at(-1)?.revision ?? 1;
  }

  /** A linearizable read that begins now must show at least this revision. */
  get known(): number {
    return Math.max(this.revision, this.acknowledged);
  }
}
