// The reference model of the MVCC store: every change ever made, in one array and indexed by key. It shares only types
// with db/mvcc, so that a bug there cannot affect the expected results.
import { countWhile, encodeText } from "../../../base/index.ts";
import type {
  Applied,
  Command,
  Compare,
  ExpireCommand,
  IncrementRequest,
  KeyEvent,
  Lease,
  LeaseId,
  PutRequest,
  RangeRequest,
  Refused,
  RequestOp,
  ResponseOp,
  StoreDeleteResult,
  StoredKeyValue,
  StorePutResult,
  StoreRangeResult,
  StoreTxnResult,
  TxnRequest,
} from "../../../db/mvcc/index.ts";
import { covers, type ModelRange, order } from "./key-ranges.ts";
import { keepsDeletedKey } from "./txn-conflicts.ts";

interface Change {
  readonly main: number;
  readonly event: KeyEvent;
}

interface ChangedKey {
  readonly key: Uint8Array;
  readonly changes: Change[];
}

/** The executable specification of Store. It keeps all history, so a compaction only records its revision. */
export class ModelStore {
  /** Oldest first. */
  readonly changes: Change[] = [];
  /** The same changes by key, in the order of the keys. */
  readonly #keys: ChangedKey[] = [];
  revision = 1;
  compactRevision = -1;
  readonly leases = new Map<bigint, Lease>();
  /** The lease IDs that puts may not grant, each with the time after which `#blockLeaseId` drops the restriction. */
  readonly #blockedLeaseIds = new Map<LeaseId, number>();
  /** The cluster's time in the current command. */
  #timeMs = 0;

  /** The live keys that a reader at `at` sees, in order: all of them, or those in `range`. */
  visibleAt(at: number, range?: ModelRange): StoredKeyValue[] {
    const seen: StoredKeyValue[] = [];
    for (let index = range === undefined ? 0 : this.#indexOfKey(range.key); ; index++) {
      const next = this.#keys[index];
      if (next === undefined || (range !== undefined && !covers(range, next.key))) return seen;
      const event = next.changes.findLast(({ main }) => main <= at)?.event;
      if (event?.type === "put") seen.push(event.kv);
    }
  }

  /** The changes of a revision, in order. */
  eventsOf(revision: number): KeyEvent[] {
    const countUpTo = (last: number) => countWhile(this.changes, ({ main }) => main <= last);
    return this.changes.slice(countUpTo(revision - 1), countUpTo(revision)).map(({ event }) => event);
  }

  /** A copy of the keys as they were at earlier revisions, without leases. */
  copyAt({ revision, compactRevision }: Pick<ModelStore, "revision" | "compactRevision">): ModelStore {
    const copy = Object.assign(new ModelStore(), { revision, compactRevision });
    for (const change of this.changes) if (change.main <= revision) copy.#record(change);
    return copy;
  }

  /** The keys that are attached to a lease at a revision, in order. */
  keysOf(id: LeaseId, at: number): Uint8Array[] {
    return this.visibleAt(at).flatMap(({ key, lease }) => (lease === id ? [key] : []));
  }

  /** Executes a range request. The second argument evaluates it against an earlier state of the store. */
  range(
    request: RangeRequest,
    { revision: current, compactRevision }: Pick<ModelStore, "revision" | "compactRevision"> = this,
  ): StoreRangeResult | Refused {
    const { revision = 0, limit = 0, sortOrder = "none", sortTarget = "key" } = request;
    if (revision > current) return { refused: "future-revision" };
    const at = revision <= 0 ? current : revision;
    if (at < compactRevision) return { refused: "compacted" };
    const inRange = this.visibleAt(at, request);
    const count = inRange.length;
    if (request.countOnly === true) return { revision: current, kvs: [], more: false, count };
    const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = request;
    let kvs = inRange
      .filter((kv) => maxModRevision === 0 || kv.modRevision <= maxModRevision)
      .filter((kv) => minModRevision === 0 || kv.modRevision >= minModRevision)
      .filter((kv) => maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision)
      .filter((kv) => minCreateRevision === 0 || kv.createRevision >= minCreateRevision);
    const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
    if (limit > 0 && sortOrder === "none" && filters.every((bound) => bound === 0)) kvs = kvs.slice(0, limit + 1);
    const field = {
      key: (a: StoredKeyValue, b: StoredKeyValue) => order(a.key, b.key),
      value: (a: StoredKeyValue, b: StoredKeyValue) => order(a.value, b.value),
      version: (a: StoredKeyValue, b: StoredKeyValue) => a.version - b.version,
      create: (a: StoredKeyValue, b: StoredKeyValue) => a.createRevision - b.createRevision,
      mod: (a: StoredKeyValue, b: StoredKeyValue) => a.modRevision - b.modRevision,
    }[sortTarget];
    kvs = kvs.toSorted((a, b) => (sortOrder === "descend" ? field(b, a) : field(a, b)));
    const more = limit > 0 && kvs.length > limit;
    if (more) kvs = kvs.slice(0, limit);
    if (request.keysOnly === true) kvs = kvs.map((kv) => ({ ...kv, value: new Uint8Array(0) }));
    return { revision: current, kvs, more, count };
  }

  apply(command: Command): Applied {
    const before = this.changes.length;
    this.#timeMs = ("timeMs" in command && command.timeMs) || 0;
    const result = this.#executeCommand(command);
    const events = this.changes.slice(before).map(({ event }) => event);
    if (events.length > 0) this.revision++;
    return { result, events };
  }

  /** Returns the position of a key in `#keys`, or its insertion point. */
  #indexOfKey(key: Uint8Array): number {
    return countWhile(this.#keys, (other) => order(other.key, key) < 0);
  }

  #record(change: Change): void {
    const { key } = change.event.kv;
    const index = this.#indexOfKey(key);
    const known = this.#keys[index];
    if (known !== undefined && order(known.key, key) === 0) known.changes.push(change);
    else this.#keys.splice(index, 0, { key, changes: [change] });
    this.changes.push(change);
  }

  #executeCommand(command: Command): Applied["result"] {
    const { revision } = this;
    switch (command.type) {
      case "put": {
        const refused = this.#checkLease(command.request) ?? this.#checkPut(command.request);
        return refused ?? { type: "put", ...this.#put(command.request) };
      }
      case "increment":
        return this.#increment(command.request);
      case "delete-range":
        return { type: "delete-range", ...this.#deleteRange(command.request, this.revision) };
      case "txn":
        return this.#txn(command.request);
      case "compact":
        if (command.revision <= Math.max(0, this.compactRevision)) return { refused: "compacted" };
        if (command.revision > revision) return { refused: "future-revision" };
        this.compactRevision = command.revision;
        return { type: "compact", revision };
      case "lease-grant":
        if (this.leases.has(command.id)) return { refused: "lease-exists" };
        this.leases.set(command.id, { id: command.id, ttlSeconds: command.ttlSeconds, remainingSeconds: 0 });
        return { type: "lease-grant", revision, id: command.id, ttlSeconds: command.ttlSeconds };
      case "lease-revoke": {
        if (command.barMs !== undefined) this.#blockLeaseId(command.id, command.barMs);
        if (!this.leases.delete(command.id) && command.barMs === undefined) return { refused: "lease-not-found" };
        const held = this.keysOf(command.id, revision);
        for (const key of held) this.#delete(key);
        return { type: "lease-revoke", revision: held.length > 0 ? revision + 1 : revision };
      }
      case "lease-checkpoint":
        for (const { id, remainingSeconds } of command.checkpoints) {
          const lease = this.leases.get(id);
          if (lease === undefined || (lease.deadlineMs !== undefined && remainingSeconds > 0)) continue;
          this.leases.set(id, { id, ttlSeconds: lease.ttlSeconds, remainingSeconds });
        }
        return { type: "lease-checkpoint", revision };
      case "lease-expire":
        return this.#expire(command);
    }
  }

  #increment({ key, delta, expiry }: IncrementRequest): Applied["result"] {
    const [old] = this.visibleAt(this.revision, { key });
    const text = old === undefined ? "0" : String.fromCharCode(...old.value);
    if (!/^-?\d+$/.test(text)) return { refused: "not-a-counter" };
    const sum = BigInt(text) + BigInt(delta);
    if ([BigInt(text), sum].some((number) => number ** 2n >= 2n ** 106n)) return { refused: "counter-overflow" };
    if (old === undefined && expiry !== undefined) {
      if (this.leases.has(expiry.lease)) return { refused: "lease-exists" };
      if (this.#blockedLeaseIds.has(expiry.lease)) return { refused: "lease-not-found" };
    }
    const { revision } = this.#put({ key, value: encodeText(`${sum}`), ...(old ? { ignoreLease: true } : expiry) });
    const lease = old?.lease ?? expiry?.lease ?? 0n;
    const deadlineMs = this.leases.get(lease)?.deadlineMs;
    const time = deadlineMs === undefined ? {} : { remainingMs: Math.max(0, deadlineMs - this.#timeMs) };
    return { type: "increment", revision, value: Number(sum), lease, ...time };
  }

  #expire({ timeMs, countMax, orphans }: ExpireCommand): Applied["result"] {
    const { revision } = this;
    const keyLeases = [...this.leases.values()]
      .flatMap(({ id, deadlineMs }) =>
        deadlineMs === undefined ? [] : { id, deadlineMs, keys: this.keysOf(id, revision) },
      )
      .sort((a, b) => a.deadlineMs - b.deadlineMs || Number(a.id - b.id));
    const expired = keyLeases.filter(
      ({ id, deadlineMs, keys }, index) =>
        (deadlineMs < timeMs && index < countMax) || (keys.length === 0 && orphans.includes(id)),
    );
    const keys = expired.flatMap((lease) => lease.keys);
    for (const key of keys) this.#delete(key);
    for (const { id } of expired) this.leases.delete(id);
    return { type: "lease-expire", revision: keys.length > 0 ? revision + 1 : revision, expired: expired.length };
  }

  /** Blocks a lease ID for `barMs`, and drops all expired blocks. No run reaches the real store's limit per cleanup. */
  #blockLeaseId(id: LeaseId, barMs: number): void {
    for (const [other, untilMs] of this.#blockedLeaseIds)
      if (untilMs < this.#timeMs) this.#blockedLeaseIds.delete(other);
    this.#blockedLeaseIds.set(id, Math.max(this.#blockedLeaseIds.get(id) ?? 0, this.#timeMs + barMs));
  }

  #checkLease({ lease = 0n, ttlSeconds, grantSeconds }: PutRequest): Refused | undefined {
    if (this.leases.has(lease) && grantSeconds !== undefined) return { refused: "lease-exists" };
    if (this.leases.has(lease) || lease === 0n) return undefined;
    const isPlain = ttlSeconds === undefined && grantSeconds === undefined;
    return isPlain || this.#blockedLeaseIds.has(lease) ? { refused: "lease-not-found" } : undefined;
  }

  /** Returns a key's lease after a put. As needed, grants the lease, moves its deadline, or makes it ordinary. */
  #leaseAfter(request: PutRequest, before: LeaseId): LeaseId {
    const { lease = 0n, ignoreLease, ttlSeconds = 0, grantSeconds, replacesLease } = request;
    if (grantSeconds !== undefined)
      this.leases.set(lease, { id: lease, ttlSeconds: grantSeconds, remainingSeconds: 0 });
    if (ignoreLease === true || lease === before) return before;
    if (lease === 0n) return 0n;
    const named = this.leases.get(lease);
    if (named !== undefined) {
      const { deadlineMs: _, ...ordinary } = named;
      this.leases.set(lease, ordinary);
      return lease;
    }
    const id = replacesLease === true || this.leases.get(before)?.deadlineMs === undefined ? lease : before;
    this.leases.set(id, { id, ttlSeconds, remainingSeconds: 0, deadlineMs: this.#timeMs + 1000 * ttlSeconds });
    return id;
  }

  #checkPut(request: PutRequest): Refused | undefined {
    const { key, ignoreValue, ignoreLease } = request;
    const exists = this.visibleAt(this.revision, { key }).length > 0;
    if ((ignoreValue === true || ignoreLease === true) && !exists) return { refused: "key-not-found" };
    return this.#checkLease(request);
  }

  #put(request: PutRequest): StorePutResult {
    const main = this.revision + 1;
    const [old] = this.visibleAt(main, { key: request.key });
    const kv: StoredKeyValue = {
      key: request.key,
      value: request.ignoreValue === true && old !== undefined ? old.value : request.value,
      createRevision: old?.createRevision ?? main,
      modRevision: main,
      version: (old?.version ?? 0) + 1,
      lease: this.#leaseAfter(request, old?.lease ?? 0n),
    };
    this.#record({ main, event: { type: "put", kv } });
    const granted = request.grantSeconds !== undefined && { grantedSeconds: request.grantSeconds };
    return { revision: main, ...granted, ...(request.prevKv === true && old !== undefined && { prevKv: old }) };
  }

  #delete(key: Uint8Array): void {
    const main = this.revision + 1;
    const kv = { key, value: new Uint8Array(0), createRevision: 0, modRevision: main, version: 0, lease: 0n };
    this.#record({ main, event: { type: "delete", kv } });
  }

  #deleteRange(request: ModelRange & { readonly prevKv?: boolean }, startRevision: number): StoreDeleteResult {
    const deletedKvs = this.visibleAt(startRevision + 1, request);
    for (const { key } of deletedKvs) this.#delete(key);
    const revision = this.changes.at(-1)?.main === startRevision + 1 ? startRevision + 1 : startRevision;
    return { revision, deleted: deletedKvs.length, prevKvs: request.prevKv === true ? deletedKvs : [] };
  }

  #txn(request: TxnRequest): Applied["result"] {
    const decisions = new Map<TxnRequest, boolean>();
    const decide = (txn: TxnRequest): void => {
      decisions.set(
        txn,
        txn.compare.every((compare) => this.#evaluateCompare(compare)),
      );
      for (const op of this.#branch(txn, decisions)) if (op.type === "txn") decide(op.request);
    };
    decide(request);
    const checked = this.#operations(request, decisions);
    const refused =
      firstRefusal(checked, (op) =>
        op.type === "put" ? (this.#checkPut(op.request) ?? checkSecondGrant(op.request, checked)) : undefined,
      ) ?? firstRefusal(checked, (op) => (op.type === "range" ? this.#checkRange(op.request) : undefined));
    if (refused !== undefined) return refused;
    if (keepsDeletedKey(checked)) return { refused: "duplicate-key" };
    const result = this.#execute(request, decisions);
    const changed = this.changes.at(-1)?.main === this.revision + 1;
    return { type: "txn", ...result, revision: changed ? this.revision + 1 : this.revision };
  }

  #branch(txn: TxnRequest, decisions: Map<TxnRequest, boolean>): readonly RequestOp[] {
    return decisions.get(txn) === true ? txn.success : txn.failure;
  }

  /** All operations that will be executed, in order. */
  #operations(txn: TxnRequest, decisions: Map<TxnRequest, boolean>): readonly RequestOp[] {
    return this.#branch(txn, decisions).flatMap((op) =>
      op.type === "txn" ? this.#operations(op.request, decisions) : [op],
    );
  }

  #checkRange({ revision = 0 }: RangeRequest): Refused | undefined {
    if (revision > this.revision) return { refused: "future-revision" };
    return revision !== 0 && revision < this.compactRevision ? { refused: "compacted" } : undefined;
  }

  #execute(txn: TxnRequest, decisions: Map<TxnRequest, boolean>): StoreTxnResult {
    const responses = this.#branch(txn, decisions).map((op): ResponseOp => {
      const current = this.changes.at(-1)?.main === this.revision + 1 ? this.revision + 1 : this.revision;
      if (op.type === "txn") return { type: op.type, response: this.#execute(op.request, decisions) };
      if (op.type === "put") return { type: op.type, response: this.#put(op.request) };
      if (op.type === "delete-range") return { type: op.type, response: this.#deleteRange(op.request, this.revision) };
      const response = this.range(op.request, { revision: current, compactRevision: this.compactRevision });
      if ("refused" in response) throw new Error("the model rejected a range request that passed validation");
      return { type: op.type, response };
    });
    return { revision: 0, succeeded: decisions.get(txn) === true, responses };
  }

  #evaluateCompare(compare: Compare): boolean {
    const absent = { value: new Uint8Array(0), createRevision: 0, modRevision: 0, version: 0, lease: 0n };
    const inRange: Omit<StoredKeyValue, "key">[] = this.visibleAt(this.revision, compare);
    if (inRange.length === 0 && compare.target === "value") return false;
    return (inRange.length === 0 ? [absent] : inRange).every((kv) => {
      const sign = this.#difference(compare, kv);
      return { equal: sign === 0, "not-equal": sign !== 0, greater: sign > 0, less: sign < 0 }[compare.result];
    });
  }

  #difference(compare: Compare, kv: Omit<StoredKeyValue, "key">): number {
    if (compare.target === "value") return order(kv.value, compare.operand);
    if (compare.target === "lease") return Number(kv.lease - compare.operand);
    const field = { version: kv.version, create: kv.createRevision, mod: kv.modRevision }[compare.target];
    return field - compare.operand;
  }
}

/** Rejects a put that grants a lease which an earlier put in the same transaction uses. */
function checkSecondGrant(put: PutRequest, ops: readonly RequestOp[]): Refused | undefined {
  const first = ops.find((op) => op.type === "put" && op.request.lease === put.lease);
  return put.grantSeconds !== undefined && first?.request !== put ? { refused: "lease-exists" } : undefined;
}

function firstRefusal(ops: readonly RequestOp[], check: (op: RequestOp) => Refused | undefined): Refused | undefined {
  return ops.map(check).find((refused) => refused !== undefined);
}
