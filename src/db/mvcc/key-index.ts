// The in-memory index: all keys in order, each with its history. It is rebuilt from the engine's records when a store
// is opened (index-loader.ts).
import { assert } from "../../base/index.ts";
import { END_OF_KEYS, type KeyText, textOf } from "./bytes.ts";
import { type Dropped, KeyHistory, type Version } from "./key-history.ts";
import type { Revision } from "./revision.ts";
import type { SortedMap } from "./sorted-map.ts";

/** One key (`to` undefined), or the keys from `from` (included) to `to` (excluded). */
export interface KeyInterval {
  readonly from: KeyText;
  readonly to: KeyText | undefined;
}

/** etcd's convention: a missing or empty end selects one key, and an end of one zero byte makes the range unbounded. */
export function keyInterval(key: Uint8Array, rangeEnd: Uint8Array | undefined): KeyInterval {
  const from = textOf(key);
  if (rangeEnd === undefined || rangeEnd.length === 0) return { from, to: undefined };
  return { from, to: rangeEnd.length === 1 && rangeEnd[0] === 0 ? END_OF_KEYS : textOf(rangeEnd) };
}

/** The same keys as a half-open interval, so that ranges can be compared. */
export function spanOf({ from, to }: KeyInterval): { readonly from: KeyText; readonly end: KeyText } {
  return { from, end: to ?? `${from}\0` };
}

export function inRange({ from, to }: KeyInterval, key: KeyText): boolean {
  return to === undefined ? key === from : from <= key && key < to;
}

/** The memory of a key besides its bytes and its revisions (`npm test -- mvcc/memory` compares it with the heap). */
export const HISTORY_BYTES = 110;

/** The index of a store. */
export class KeyIndex {
  private readonly histories: SortedMap<KeyText, KeyHistory>;
  private _liveKeys: number;
  /** Of all keys that have a history. */
  private keyBytes: number;
  /** A put looks its key up twice in a row. */
  private recent: KeyHistory | undefined;

  constructor(
    histories: SortedMap<KeyText, KeyHistory>,
    { liveKeys, keyBytes }: { readonly liveKeys: number; readonly keyBytes: number },
  ) {
    this.histories = histories;
    this._liveKeys = liveKeys;
    this.keyBytes = keyBytes;
  }

  /** How many keys exist now. */
  get liveKeys(): number {
    return this._liveKeys;
  }

  /** The estimated memory of the keys, without their revisions. */
  get memoryBytes(): number {
    return this.keyBytes + this.histories.size * HISTORY_BYTES;
  }

  at(key: KeyText, revision: number): Version | undefined {
    return this.find(key)?.at(revision);
  }

  /**
   * Calls `act` with the histories of at most `keysMax` keys of a range, in order. Returns the key to continue from, or
   * undefined at the end. The index may change between calls.
   */
  visit({ from, to }: KeyInterval, keysMax: number, act: (history: KeyHistory) => void): KeyText | undefined {
    if (to === undefined) {
      const only = this.histories.get(from);
      if (only !== undefined) act(only);
      return undefined;
    }
    let [left, next] = [keysMax, undefined as KeyText | undefined];
    if (from < to) {
      this.histories.forRange(from, to, false, (key, history) => {
        if (left-- === 0) {
          next = key;
          return { break: key };
        }
        act(history);
        return undefined;
      });
    }
    return next;
  }

  /** Returns the index's own copy of the key. Keep that one: an equal string takes the memory again. */
  put(key: KeyText, revision: Revision): KeyText {
    const history = this.historyOf(key);
    if (!history.isLive) this._liveKeys++;
    history.put(revision);
    return history.key;
  }

  tombstone(key: KeyText, revision: Revision): void {
    const history = this.histories.get(key);
    assert(history !== undefined, "only a key that exists is deleted");
    history.tombstone(revision);
    this._liveKeys--;
  }

  /** Frees the memory of all keys. `liveKeys` keeps its value. */
  release(): void {
    this.histories.clear();
    this.keyBytes = 0;
    this.recent = undefined;
  }

  /**
   * Compacts the histories of at most `chunkSize` keys starting at `from`, and stops early once that many revisions are
   * dropped. Returns those revisions, and the key to continue from, or undefined at the end.
   */
  compact(
    at: number,
    { from, chunkSize }: { readonly from: KeyText; readonly chunkSize: number },
  ): {
    readonly dropped: Dropped[];
    readonly next: KeyText | undefined;
  } {
    const dropped: Dropped[] = [];
    const empty: KeyText[] = [];
    let [left, next] = [chunkSize, undefined as KeyText | undefined];
    for (const [key, history] of this.histories.entries(from)) {
      if (left-- === 0 || dropped.length >= chunkSize) {
        next = key;
        break;
      }
      history.compact(at, dropped);
      if (history.isEmpty) empty.push(key);
    }
    this.recent = undefined;
    for (const key of empty) {
      this.histories.delete(key);
      this.keyBytes -= key.length;
    }
    return { dropped, next };
  }

  private find(key: KeyText): KeyHistory | undefined {
    if (this.recent?.key !== key) this.recent = this.histories.get(key);
    return this.recent;
  }

  private historyOf(key: KeyText): KeyHistory {
    const known = this.find(key);
    if (known !== undefined) return known;
    const created = new KeyHistory(key);
    this.histories.set(key, created);
    this.keyBytes += key.length;
    return created;
  }
}
