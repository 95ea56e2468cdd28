// The latest changes under a prefix. After an interruption, the watch continues where it stopped.
import { type Bytes, prefixEnd, toBase64 } from "../bytes.ts";
import {
  CallError,
  decodeKeyValue,
  type KeyValue,
  type MemberCalls,
  readResults,
  type WatchResult,
} from "../member-calls.ts";

const LISTED_EVENTS_MAX = 60;

export interface KeyEvent {
  readonly kv: KeyValue;
  readonly isDeleted: boolean;
}

export interface PrefixChanges {
  /** Newest first. */
  readonly events: readonly KeyEvent[];
  readonly total: number;
  /** Spans all revisions that were compacted before the page could read them. `to` is included. */
  readonly missed?: { readonly from: number; readonly to: number };
  /** Set if the member came back with an older revision than this one, which the page had already seen. */
  readonly aheadAt?: number | undefined;
  /** Why the watch is not connected. */
  readonly problem?: string | undefined;
}

export const NO_CHANGES: PrefixChanges = { events: [], total: 0 };

export class PrefixWatch {
  /** Replaced on every change. */
  changes = NO_CHANGES;
  readonly #calls: MemberCalls;
  readonly #prefix: Bytes;
  /** All changes up to this revision have been received or reported as missed. */
  #seenRevision: number;
  /** The first attempt starts at the member's current revision, and later attempts after `#seenRevision`. */
  #isFirstAttempt = true;

  /** `revision` is the latest revision that the page knows. */
  constructor(calls: MemberCalls, prefix: Bytes, revision: number) {
    this.#calls = calls;
    this.#prefix = prefix;
    this.#seenRevision = revision;
  }

  /** Receives changes until the connection ends. Rejects with CallError, or when `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    for (;;) {
      const compactRevision = await this.#receive(signal);
      if (compactRevision === undefined) return;
      const missed = { from: this.changes.missed?.from ?? this.#seenRevision + 1, to: compactRevision - 1 };
      this.changes = { ...this.changes, missed };
      this.#seenRevision = missed.to;
    }
  }

  interrupted(problem: string): void {
    this.changes = { ...this.changes, problem };
  }

  /** Resolves with the oldest retained revision if the next one has been compacted. */
  async #receive(signal: AbortSignal): Promise<number | undefined> {
    const startsNow = this.#isFirstAttempt;
    this.#isFirstAttempt = false;
    const request = {
      key: toBase64(this.#prefix === "" ? "\0" : this.#prefix),
      range_end: toBase64(prefixEnd(this.#prefix)),
      start_revision: startsNow ? 0 : this.#seenRevision + 1,
    };
    const response = await this.#calls.open("watch", { create_request: request }, signal);
    for await (const result of readResults<WatchResult>(response)) {
      const compactRevision = Number(result.compact_revision ?? 0);
      if (compactRevision > this.#seenRevision + 1) return compactRevision;
      if (result.canceled) throw new CallError(403, result.cancel_reason ?? "the member canceled the watch");
      if (result.created) this.#connected(Number(result.header?.revision ?? 0), startsNow);
      this.#add(result);
    }
    return undefined;
  }

  #connected(revision: number, startsNow: boolean): void {
    if (startsNow) this.#seenRevision = revision;
    const aheadAt = revision < this.#seenRevision ? this.#seenRevision : undefined;
    this.changes = { ...this.changes, aheadAt, problem: undefined };
  }

  #add({ events = [] }: WatchResult): void {
    const fresh = events
      .slice(-LISTED_EVENTS_MAX)
      .map(({ type, kv = {} }): KeyEvent => ({ kv: decodeKeyValue(kv), isDeleted: type === "DELETE" }))
      .reverse();
    if (fresh[0] === undefined) return;
    // A response holds whole revisions, so the watch can resume after its last one.
    this.#seenRevision = fresh[0].kv.modRevision;
    this.changes = {
      ...this.changes,
      events: [...fresh, ...this.changes.events].slice(0, LISTED_EVENTS_MAX),
      total: this.changes.total + events.length,
    };
  }
}
