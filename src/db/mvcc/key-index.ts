// The in-memory index: all keys in order, each with its history. It is rebuilt from the engine's records when a store
// is opened (index-loader.ts), because keeping it in the engine would add a read to every put.
//
// The keys are in a B+ tree. Each subtree has a Summary, which often makes it unnecessary to visit its keys:
//
//   liveKeys      the number of keys that exist now
//   size          that number plus the deleted keys that have not been compacted
//   stableSince   no key was created or deleted after this revision, so `liveKeys` is valid from this revision on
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

/**
 * Converts a request's `key` and `rangeEnd` to an interval. As in etcd, a missing or empty end selects a single key,
 * and an end of one zero byte selects all keys from `key` on.
 */
export function keyInterval(key: Uint8Array, rangeEnd: Uint8Array | undefined): KeyInterval {
  const from = textOf(key);
  if (rangeEnd === undefined || rangeEnd.length === 0) return { from, to: undefined };
  return { from, to: rangeEnd.length === 1 && rangeEnd[0] === 0 ? END_OF_KEYS : textOf(rangeEnd) };
}

/** Returns a range as a half-open interval, also if it is a single key, so that ranges can be compared. */
export function spanOf({ from, to }: KeyInterval): { readonly from: KeyText; readonly end: KeyText } {
  // Appending a zero byte gives the next possible key, so that the interval of a single key holds no other.
  return { from, end: to ?? `${from}\0` };
}

export function inRange({ from, to }: KeyInterval, key: KeyText): boolean {
  return to === undefined ? key === from : from <= key && key < to;
}

/**
 * The estimated memory overhead per key, excluding the key's bytes and its revisions. `npm test -- mvcc/memory`
 * compares the estimate with actual heap usage.
 */
export const HISTORY_BYTES = 110;

/** One step of a walk over a range. */
interface Chunk {
  /** The revision that is read. */
  readonly at: number;
  /** The maximum number of keys to visit in this step. */
  readonly keysMax: number;
}

/** The result of one step of counting. */
interface Tally {
  readonly count: number;
  /** The key to continue from; undefined at the end. */
  readonly next: KeyText | undefined;
}

/** Decides which keys `tally` counts. */
interface Criterion {
  /** Whether a subtree can be counted from its summary. If not, its keys are checked one by one. */
  canSkip(summary: Summary): boolean;
  /** Returns the number of matching keys in a subtree that can be skipped. */
  countOf(summary: Summary): number;
  matches(history: KeyHistory): boolean;
}

export class KeyIndex {
  private histories: HistoryTree;
  /** The total length of all keys in the index. */
  private keyBytes: number;
  /** The value of `liveKeys` when `release` was called, and 0 before that. */
  private releasedKeys = 0;
  /** Caches the last lookup, because a put looks its key up twice in a row. */
  private recent: KeyHistory | undefined;

  constructor(histories = new HistoryTree(), keyBytes = 0) {
    this.histories = histories;
    this.keyBytes = keyBytes;
  }

  /** How many keys exist now. After `release` has emptied the tree, how many existed until then. */
  get liveKeys(): number {
    return this.histories.summary.liveKeys + this.releasedKeys;
  }

  /** The number of keys in the index, including deleted keys that have not been compacted. */
  get size(): number {
    return this.histories.summary.size;
  }

  /** The estimated memory of the keys, without their revisions. */
  get memoryBytes(): number {
    return this.keyBytes + this.size * HISTORY_BYTES;
  }

  /** Returns the version of `key` that is visible at `revision`, or undefined if the key did not exist then. */
  at(key: KeyText, revision: number): Version | undefined {
    return this.find(key)?.at(revision);
  }

  /** Returns whether `version` is the latest change of its key. */
  isNewest(version: Version): boolean {
    return this.find(version.key)?.isNewest(version) === true;
  }

  /**
   * Visits up to `keysMax` keys of a range in order, and calls `act` with each version that is visible at revision
   * `at`. Returns undefined at the end of the range. Otherwise returns the bound with which to resume: the new `from`,
   * or the new `to` in descending order. The index may change between calls.
   */
  visit(
    { from, to }: KeyInterval,
    { at, keysMax, isDescending = false }: Chunk & { readonly isDescending?: boolean },
    act: (version: Version) => void,
  ): KeyText | undefined {
    const visit = (history: KeyHistory | undefined): void => {
      const version = history?.at(at);
      if (version !== undefined) act(version);
    };
    const isSingleKey = to === undefined;
    if (isSingleKey) {
      visit(this.find(from));
      return undefined;
    }
    const hasNoVisibleKeys = ({ liveKeys, stableSince }: Summary): boolean => liveKeys === 0 && stableSince <= at;
    return this.histories.walk({ from, to, isDescending, visitsLeft: keysMax, canSkip: hasNoVisibleKeys, visit });
  }

  /**
   * Counts the keys of a range that exist at revision `at`, visiting at most `keysMax` of them. At the newest revision,
   * subtree summaries cover all keys except those near the two ends of the range.
   */
  count(range: KeyInterval, { at, keysMax }: Chunk): Tally {
    return this.tally(range, keysMax, {
      canSkip: (summary) => summary.stableSince <= at,
      countOf: (summary) => summary.liveKeys,
      matches: (history) => history.existsAt(at),
    });
  }

  /**
   * Like `count`, but counts the keys that a compaction at `at` leaves in the index, including deleted keys.
   * `isFinished` means that this compaction has finished, so every key in the index counts.
   */
  countRetained(range: KeyInterval, { at, keysMax }: Chunk, { isFinished }: { readonly isFinished: boolean }): Tally {
    return this.tally(range, keysMax, {
      // A compaction removes only deleted keys, so a subtree that has none keeps its size.
      canSkip: (summary) => isFinished || summary.size === summary.liveKeys,
      countOf: (summary) => summary.size,
      matches: (history) => history.outlives(at),
    });
  }

  /**
   * Records a put, and returns the index's own copy of the key. Callers that keep the key should keep this copy, so
   * that the string is in memory only once.
   */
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
    };
    const shouldStop = (): boolean => dropped.length >= chunkSize;
    const next = this.histories.walk({ from, to: END_OF_KEYS, visitsLeft: chunkSize, shouldStop, visit });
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

  private tally(range: KeyInterval, keysMax: number, { canSkip, countOf, matches }: Criterion): Tally {
    const { from, end: to } = spanOf(range);
    let count = 0;
    const onSkip = (summary: Summary): void => {
      count += countOf(summary);
    };
    const visit = (history: KeyHistory): void => {
      if (matches(history)) count++;
    };
    const next = this.histories.walk({ from, to, visitsLeft: keysMax, canSkip, onSkip, visit });
    return { count, next };
  }
}
