// A write transaction: the changes of one revision, which become visible together.
import { addToCounter, assert, encodeText, type Steps } from "../../base/index.ts";
import { bytesOf, type KeyText, NO_BYTES, textOf } from "./bytes.ts";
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

/** A larger revision keeps no events: watchers read them from the history. */
export const EVENTS_MAX = 1000;
/** Keys that `deleteRange` finds at a time. */
const DOOMED_MAX = 200;

/** The changes of one command, made in steps. Readers see none of them until `finish`, which must always be called. */
export class WriteTxn {
  private readonly state: StoreState;
  private readonly budget: StepBudget;
  private readonly answer: ResponseRecords;
  private readonly next: number;
  /** The cluster's time, from which TTLs count. */
  private readonly timeMs: number;
  private events: KeyEvent[] = [];
  puts = 0;
  deletes = 0;

  constructor(
    state: StoreState,
    { budget, answer }: { readonly budget: StepBudget; readonly answer: ResponseRecords },
    timeMs = 0,
  ) {
    this.timeMs = timeMs;
    this.state = state;
    this.budget = budget;
    this.answer = answer;
    this.next = state.revision + 1;
  }

  /** What reads within the transaction see: the next revision, as soon as something has changed. */
  get revision(): number {
    return this.changes > 0 ? this.next : this.next - 1;
  }

  private get changes(): number {
    return this.puts + this.deletes;
  }

  /**
   * Refused, without a change, if it can't have its lease, or if there is no key whose value or lease could be kept.
   */
  put(request: PutRequest): StorePutResult | Refused {
    const { index, lessor } = this.state;
    const { lease: id = 0n, ttlSeconds, grantSeconds, ignoreValue = false, ignoreLease = false } = request;
    const prevKv = request.prevKv === true && this.answer.areWanted;
    const key = textOf(request.key);
    const before = index.at(key, this.next);
    // Here the lease is checked first; in a transaction's checks the key is.
    const refused = lessor.refusalOf(request);
    if (refused !== undefined) return refused;
    if ((ignoreValue || ignoreLease) && before === undefined) return refuse("key-not-found");
    const previous =
      before !== undefined && (ignoreValue || ignoreLease || prevKv) ? fetch(this.state, before) : undefined;
    if (prevKv && previous !== undefined) this.answer.note(previous);
    let lease = (ignoreLease ? previous?.lease : request.lease) ?? 0n;
    const grants = id !== 0n && grantSeconds !== undefined;
    if (grants) lessor.grantToPut(id, grantSeconds);
    else if (id !== 0n && ttlSeconds !== undefined && lessor.lookup(id) === undefined)
      lease = lessor.grantToKey(key, { id, ttlSeconds, deadlineMs: this.timeMs + 1000 * ttlSeconds }, request);
    this.change("put", key, {
      key: request.key,
      value: (ignoreValue ? previous?.value : request.value) ?? NO_BYTES,
      createRevision: before?.createRevision ?? this.next,
      modRevision: this.next,
      version: (before?.version ?? 0) + 1,
      lease,
    });
    const result =
      prevKv && previous !== undefined ? { revision: this.next, prevKv: previous } : { revision: this.next };
    return grants ? { ...result, grantedSeconds: grantSeconds } : result;
  }

  /** A put of the sum. Refused, without a change, if there is no exact sum. */
  increment({ key, delta, expiry }: IncrementRequest): StoreIncrementResult | Refused {
    const { index, lessor } = this.state;
    const text = textOf(key);
    const before = index.at(text, this.next);
    const previous = before && fetch(this.state, before);
    const value = addToCounter(previous?.value, delta);
    if (typeof value === "string") return refuse(value);
    // The put would attach the key to that lease, for which the user may have no permission.
    if (previous === undefined && expiry !== undefined && lessor.lookup(expiry.lease) !== undefined)
      return refuse("lease-exists");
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
    const before = this.deletes;
    for (let next: KeyText | undefined = from; next !== undefined; ) {
      const doomed: KeyText[] = [];
      next = this.state.index.visit({ from: next, to }, { at: this.next, keysMax: DOOMED_MAX }, ({ key }) =>
        doomed.push(key),
      );
      if (this.budget.spend(DOOMED_MAX * COST.visitKey)) yield;
      yield* this.deleteAll(doomed, request.prevKv === true ? prevKvs : undefined);
    }
    return { revision: this.revision, deleted: this.deletes - before, prevKvs };
  }

  /** Deletes existing keys, and adds their versions to `prevKvs`. */
  *deleteAll(keys: Iterable<KeyText>, prevKvs?: StoredKeyValue[]): Steps<void> {
    for (const key of keys) {
      const before = prevKvs && this.answer.areWanted ? this.state.index.at(key, this.next) : undefined;
      const previous = before && fetch(this.state, before);
      if (previous !== undefined) {
        prevKvs?.push(previous);
        this.answer.note(previous);
      }
      this.change("delete", key, { ...ABSENT, key: bytesOf(key) });
      const readBytes = previous?.value.length ?? 0;
      if (this.budget.spend(COST.changeKey + (readBytes / 1024) * COST.perKilobyte)) yield;
    }
  }

  /**
   * Makes the changes visible as the next revision, and returns them in order; none if there are more than EVENTS_MAX.
   */
  finish(): readonly KeyEvent[] {
    if (this.changes > 0) this.state.revision = this.next;
    this.state.lessor.reveal();
    return this.events;
  }

  private change(type: KeyEvent["type"], key: KeyText, kv: StoredKeyValue): void {
    const { buffer, index, lessor } = this.state;
    assert(this.state.revision < this.next, "a finished transaction changes nothing");
    const revision = { main: this.next, sub: this.changes };
    buffer.append(revisionKey(revision, type === "put" ? "put" : "tombstone"), kv);
    if (type === "delete") index.tombstone(key, revision);
    lessor.attach(type === "put" ? index.put(key, revision, lengthOfKeyValue(kv)) : key, kv.lease);
    if (type === "put") this.puts++;
    else this.deletes++;
    if (this.changes <= EVENTS_MAX)
      this.events.push({ type, kv: type === "put" ? kv : { ...kv, modRevision: this.next } });
    else if (this.events.length > 0) this.events = [];
  }
}
