// The in-memory index: all keys in order, each with its history. It is rebuilt from the engine's records when a store
// is opened (index-loader.ts), because keeping it in the engine would add a read to every put.
import { assert } from "../../base/index.ts";
import { END_OF_KEYS, type KeyText, textOf } from "./bytes.ts";
import { HistoryTree, type Summary } from "./history-tree.ts";
import { type Dropped, KeyHistory, type Version } from "./key-history.ts";
import type { Revision } from "./revision.ts";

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

/** One step of a walk over a range. */
interface Chunk {
  /** The revision that is read. */
  readonly at: number;
  /** How many keys it may visit. */
  readonly keysMax: number;
}

/** The result of one step of counting. */
interface Tally {
  readonly count: number;
  /** The key to continue from; undefined at the end. */
  readonly next: KeyText | undefined;
}

/** Which keys count. */
interface Criterion {
  /** Undefined: the summary doesn't show it. */
  ofSummary(summary: Summary): number | undefined;
  counts(history: KeyHistory): boolean;
}

/** The index of a store. */
export class KeyIndex {
  private histories: HistoryTree;
  /** Of all keys that have a history. */
  private keyBytes: number;
  private releasedKeys = 0;
  /** A put looks its key up twice in a row. */
  private recent: KeyHistory | undefined;

  constructor(histories = new HistoryTree(), keyBytes = 0) {
    this.histories = histories;
    this.keyBytes = keyBytes;
  }

  /** How many keys exist now. */
  get liveKeys(): number {
    return this.histories.summary.liveKeys + this.releasedKeys;
  }

  /** How many keys have a history. */
  get size(): number {
    return this.histories.summary.size;
  }

  /** The estimated memory of the keys, without their revisions. */
  get memoryBytes(): number {
    return this.keyBytes + this.size * HISTORY_BYTES;
  }

  at(key: KeyText, revision: number): Version | undefined {
    return this.find(key)?.at(revision);
  }

  /** Whether its key hasn't changed since this version. */
  isNewest(version: Version): boolean {
    return this.find(version.key)?.isNewest(version) === true;
  }

  /**
   * Calls `act` with the next versions that a reader sees in a range, in order. Returns the key to continue from, or
   * undefined at the end. In descending order, it returns the new end of the range. The index may change between calls.
   */
  visit(
    { from, to }: KeyInterval,
    { at, keysMax, isDescending = false }: Chunk & { readonly isDescending?: boolean },
    act: (version: Version) => void,
  ): KeyText | undefined {
    const visit = (history: KeyHistory | undefined): undefined => {
      const version = history?.at(at);
      if (version !== undefined) act(version);
    };
    if (to === undefined) return visit(this.find(from));
    const skips = ({ liveKeys, stableSince }: Summary): boolean => liveKeys === 0 && stableSince <= at;
    return this.histories.walk({ from, to, isDescending, left: keysMax, skips, visit });
  }

  /** Counts the next keys that a reader sees in a range. At the newest revision, it only visits keys near the ends. */
  count(range: KeyInterval, { at, keysMax }: Chunk): Tally {
    return this.tally(range, keysMax, {
      ofSummary: ({ liveKeys, stableSince }) => (stableSince <= at ? liveKeys : undefined),
      counts: (history) => history.existsAt(at),
    });
  }

  /**
   * Counts the next keys of a range that outlive the compaction at `at`, deleted ones included. `isFinished`: that
   * compaction has already removed all others.
   */
  countRetained(range: KeyInterval, { at, keysMax }: Chunk, { isFinished }: { readonly isFinished: boolean }): Tally {
    return this.tally(range, keysMax, {
      ofSummary: ({ size, liveKeys }) => (isFinished || size === liveKeys ? size : undefined),
      counts: (history) => history.outlives(at),
    });
  }

  /** Returns the index's own copy of the key. Keep that one: an equal string takes the memory again. */
  put(key: KeyText, revision: Revision, recordBytes: number): KeyText {
    const known = this.find(key);
    const history = known ?? new KeyHistory(key);
    const wasLive = history.isLive;
    history.put(revision, recordBytes);
    if (known === undefined) {
      this.histories.add(history);
      this.keyBytes += key.length;
    } else if (!wasLive) this.histories.existenceChanged(history);
    return history.key;
  }

  tombstone(key: KeyText, revision: Revision): void {
    const history = this.find(key);
    assert(history !== undefined, "only a key that exists is deleted");
    history.tombstone(revision);
    this.histories.existenceChanged(history);
  }

  /** Frees the memory of all keys. `liveKeys` keeps its value. */
  release(): void {
    this.releasedKeys = this.liveKeys;
    this.histories = new HistoryTree();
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
    const visit = (history: KeyHistory): void => {
      history.compact(at, dropped);
      if (history.isEmpty) empty.push(history.key);
      if (dropped.length >= chunkSize) walk.left = 0;
    };
    const walk = { from, to: END_OF_KEYS, left: chunkSize, skips: () => false, visit };
    const next = this.histories.walk(walk);
    this.recent = undefined;
    for (const key of empty) {
      this.histories.remove(key);
      this.keyBytes -= key.length;
    }
    return { dropped, next };
  }

  private find(key: KeyText): KeyHistory | undefined {
    if (this.recent?.key !== key) this.recent = this.histories.get(key);
    return this.recent;
  }

  private tally(range: KeyInterval, keysMax: number, { ofSummary, counts }: Criterion): Tally {
    const { from, end: to } = spanOf(range);
    let count = 0;
    const skips = (summary: Summary): boolean => {
      const known = ofSummary(summary);
      count += known ?? 0;
      return known !== undefined;
    };
    const visit = (history: KeyHistory): void => {
      if (counts(history)) count++;
    };
    const next = this.histories.walk({ from, to, left: keysMax, skips, visit });
    return { count, next };
  }
}
