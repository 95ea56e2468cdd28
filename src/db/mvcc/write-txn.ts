// A write transaction: the changes of one revision, which become visible together.
import { addToCounter, assert, encodeText, type Steps } from "../../base/index.ts";
import { bytesOf, type KeyText, textOf } from "./bytes.ts";
import { keyInterval } from "./key-index.ts";
import { ABSENT, lengthOfKeyValue, type StoredKeyValue } from "./key-value.ts";
import {
  type DeleteRangeRequest,
  type IncrementRequest,
  isRefused,
  type KeyEvent,
  type PutRequest,
  type Refused,
  refuse,
  type StoreDeleteResult,
  type StoreIncrementResult,
  type StorePutResult,
} from "./requests.ts";
import type { ResponseRecords } from "./response-records.ts";
import { revisionKey } from "./revision.ts";
import { COST, type StepBudget } from "./step-budget.ts";
import { fetch, type StoreState } from "./store-state.ts";

/** The changes of one command, made in steps. Readers see none of them until `finish`, which must always be called. */
export class WriteTxn {
  private readonly state: StoreState;
  private readonly budget: StepBudget;
  private readonly responseRecords: ResponseRecords;
  private readonly nextRevision: number;
  /** The cluster's time, from which TTLs count. */
  private readonly timeMs: number;
  private events: KeyEvent[] = [];
  puts = 0;
  deletes = 0;

  constructor(
    state: StoreState,
    { budget, responseRecords }: { readonly budget: StepBudget; readonly responseRecords: ResponseRecords },
    timeMs = 0,
  ) {
    this.timeMs = timeMs;
    this.state = state;
    this.budget = budget;
    this.responseRecords = responseRecords;
    this.nextRevision = state.revision + 1;
  }

  /** The revision that reads within the transaction see. It advances with the transaction's first change. */
  get revision(): number {
    return this.changes > 0 ? this.nextRevision : this.nextRevision - 1;
  }

  private get changes(): number {
    return this.puts + this.deletes;
  }

  /**
   * Puts a key, and grants its lease if the request has a TTL. The put is rejected without a change if its lease id is
   * not acceptable (`Lessor.refusalOf`), or if it has `ignoreValue` or `ignoreLease` and the key does not exist.
   */
  put(request: PutRequest): StorePutResult | Refused {
    const { index, lessor } = this.state;
    const { lease: id = 0n, ttlSeconds, grantSeconds, ignoreValue = false, ignoreLease = false } = request;
    const wantsPrevKv = request.prevKv === true && this.responseRecords.areWanted;
    const key = textOf(request.key);
    const before = index.at(key, this.nextRevision);
    // A standalone put reports a lease error before a missing key. In a transaction (txn.ts), the order is reversed.
    const refused = lessor.refusalOf(request);
    if (refused !== undefined) return refused;
    if ((ignoreValue || ignoreLease) && before === undefined) return refuse("key-not-found");

    // `before` is only an index entry. The record, which has the value and the lease, is read only if necessary.
    const needsPrevious = ignoreValue || ignoreLease || wantsPrevKv;
    const previous = needsPrevious && before !== undefined ? fetch(this.state, before) : undefined;
    const prevKv = wantsPrevKv ? previous : undefined;
    if (prevKv !== undefined) this.responseRecords.add(prevKv);
    const value = ignoreValue && previous !== undefined ? previous.value : request.value;
    let lease = ignoreLease && previous !== undefined ? previous.lease : id;

    // `grantSeconds` asks for an ordinary lease, and `ttlSeconds` for a key lease, which has one key and a deadline.
    const grantsOrdinaryLease = id !== 0n && grantSeconds !== undefined;
    const wantsKeyLease = id !== 0n && ttlSeconds !== undefined;
    if (grantsOrdinaryLease) {
      lessor.grantToPut(id, grantSeconds);
    } else if (wantsKeyLease && lessor.lookup(id) === undefined) {
      const deadlineMs = this.timeMs + 1000 * ttlSeconds;
      // This may renew the key lease that the key already has, and return its id instead of `id`.
      lease = lessor.grantToKey(key, { id, ttlSeconds, deadlineMs }, request);
    }

    this.change("put", key, {
      key: request.key,
      value,
      createRevision: before?.createRevision ?? this.nextRevision,
      modRevision: this.nextRevision,
      version: (before?.version ?? 0) + 1,
      lease,
    });
    const revision = this.nextRevision;
    const result = prevKv === undefined ? { revision } : { revision, prevKv };
    return grantsOrdinaryLease ? { ...result, grantedSeconds: grantSeconds } : result;
  }

  /**
   * Adds `delta` to the counter in a key, and creates the key if necessary. The increment is rejected without a change
   * if the value is not a counter or the sum overflows.
   */
  increment({ key, delta, expiry }: IncrementRequest): StoreIncrementResult | Refused {
    const { index, lessor } = this.state;
    const text = textOf(key);
    const before = index.at(text, this.nextRevision);
    const previous = before === undefined ? undefined : fetch(this.state, before);
    const value = addToCounter(previous?.value, delta);
    if (typeof value === "string") return refuse(value); // a string is the reason why the addition failed
    // `expiry.lease` is the id for the new key's lease. If that id is in use, the put would attach the key to an
    // existing lease, for which the user may lack permission.
    if (previous === undefined && expiry !== undefined && lessor.lookup(expiry.lease) !== undefined)
      return refuse("lease-exists");
    // A new key gets the requested TTL, if any. An existing key keeps its lease.
    const leasing = previous === undefined ? expiry : { lease: previous.lease };
    const put = this.put({ key, value: encodeText(String(value)), ...leasing });
    if (isRefused(put)) return put;
    const result = { revision: put.revision, value, lease: lessor.leaseOf(text) };
    const deadlineMs = lessor.keyLeases.get(result.lease)?.deadlineMs;
    return deadlineMs === undefined ? result : { ...result, remainingMs: Math.max(0, deadlineMs - this.timeMs) };
  }

  *deleteRange(request: DeleteRangeRequest): Steps<StoreDeleteResult> {
    const { from, to } = keyInterval(request.key, request.rangeEnd);
    const prevKvs: StoredKeyValue[] = [];
    const deletesBefore = this.deletes;
    for (let next: KeyText | undefined = from; next !== undefined;) {
      const keys: KeyText[] = [];
      const chunk = { at: this.nextRevision, keysMax: this.state.thresholds.deleteBatchKeys };
      next = this.state.index.visit({ from: next, to }, chunk, ({ key }) => keys.push(key));
      if (this.budget.spend(chunk.keysMax * COST.visitKey)) yield;
      yield* this.deleteAll(keys, request.prevKv === true ? prevKvs : undefined);
    }
    return { revision: this.revision, deleted: this.deletes - deletesBefore, prevKvs };
  }

  /**
   * Deletes `keys`, which must exist. If `prevKvs` is given, adds their last records to it, up to the response limit.
   */
  *deleteAll(keys: Iterable<KeyText>, prevKvs?: StoredKeyValue[]): Steps<void> {
    for (const key of keys) {
      const wantsPrevious = prevKvs !== undefined && this.responseRecords.areWanted;
      const before = wantsPrevious ? this.state.index.at(key, this.nextRevision) : undefined;
      let readBytes = 0;
      if (wantsPrevious && before !== undefined) {
        const previous = fetch(this.state, before);
        prevKvs.push(previous);
        this.responseRecords.add(previous);
        readBytes = previous.value.length;
      }
      this.change("delete", key, { ...ABSENT, key: bytesOf(key) });
      if (this.budget.spend(COST.changeKey + (readBytes / 1024) * COST.perKilobyte)) yield;
    }
  }

  /**
   * Makes the changes visible as the next revision, and returns their events in order. Returns no events if there are
   * more than `keptEventsMax`.
   */
  finish(): readonly KeyEvent[] {
    if (this.changes > 0) this.state.revision = this.nextRevision;
    this.state.lessor.endTxn();
    return this.events;
  }

  private change(type: KeyEvent["type"], key: KeyText, kv: StoredKeyValue): void {
    const { buffer, index, lessor, thresholds } = this.state;
    assert(this.state.revision < this.nextRevision, "a finished transaction changes nothing");
    const revision = { main: this.nextRevision, sub: this.changes };
    buffer.append(revisionKey(revision, type === "put" ? "put" : "tombstone"), kv);
    if (type === "put") {
      const internedKey = index.put(key, revision, lengthOfKeyValue(kv));
      lessor.attach(internedKey, kv.lease);
      this.puts++;
    } else {
      index.tombstone(key, revision);
      lessor.attach(key, 0n); // detaches the key from its lease
      this.deletes++;
    }
    if (this.changes > thresholds.keptEventsMax) {
      if (this.events.length > 0) this.events = [];
      return;
    }
    // A tombstone's record has only the key, but its event also reports the revision of the deletion.
    this.events.push({ type, kv: type === "put" ? kv : { ...kv, modRevision: this.nextRevision } });
  }
}
