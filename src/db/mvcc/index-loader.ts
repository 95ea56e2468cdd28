// The bulk load of a key index from the records of a store.
//
// Records arrive in revision order, so their keys may arrive in any order. Inserting a million keys into the tree one
// by one would miss the CPU cache at almost every comparison. Instead, the key space is divided into partitions, each
// of which collects its histories in a hash table. Then each partition is sorted, and appended to the tree as a whole.
//
// A full partition is split in two, because growing or sorting one large table would block the event loop. The tables
// are not Maps, which miss the cache several times per key and leave garbage as they grow.
import { assert, countWhile, type Steps } from "../../base/index.ts";
import { END_OF_KEYS, type KeyText } from "./bytes.ts";
import { HistoryTree } from "./history-tree.ts";
import { KeyHistory, type PutNumbers } from "./key-history.ts";
import { HISTORY_BYTES, KeyIndex } from "./key-index.ts";
import type { Revision } from "./revision.ts";

/** A partition is split at this size. Sorting this many keys takes about 1 ms. */
export const PARTITION_KEYS_MAX = 2048;

/** A split leaves at least this many keys on each side. */
const SPLIT_KEYS_MIN = PARTITION_KEYS_MAX / 8;

/** The size of a partition's hash table, which is thus at most half full. It must be a power of two. */
const SLOTS = 2 * PARTITION_KEYS_MAX;
/** Selects the low bits of a slot, which hold a position. See `Partition.slots`. */
const POSITION_MASK = SLOTS - 1;

export class IndexLoader {
  /** The partitions in key order. Together they cover the whole key space. */
  private readonly partitions = [new Partition({ from: "", to: END_OF_KEYS }, [])];
  /** The `to` of each partition. Searching them here saves a cache miss per comparison. */
  private readonly ends = [END_OF_KEYS];
  /** The position of the partition that received the last record. */
  private current = 0;
  private lastKey: KeyText = "";
  private keys = 0;
  private keyBytes = 0;

  /** The `memoryBytes` of the index, if it were built now. */
  get memoryBytes(): number {
    return this.keyBytes + this.keys * HISTORY_BYTES;
  }

  /** Adds the next record. Returns the index's own copy of the key, as KeyIndex.put does. */
  restore(key: KeyText, revision: Revision, record: "tombstone" | PutNumbers): KeyText {
    const history = this.historyOf(key);
    // If the key is not live, its preceding records may have been compacted. KeyHistory's `restore` and
    // `restoreTombstone` allow for that.
    if (record === "tombstone") {
      if (history.isLive) history.tombstone(revision);
      else history.restoreTombstone(revision);
    } else if (history.isLive) {
      history.put(revision, record.recordBytes);
    } else {
      history.restore(revision, record);
    }
    return history.key;
  }

  /**
   * Splits the partition that received the last record, if it is full. Call it after each `restore`. Returns true after
   * a split, which takes so long that the caller should yield.
   *
   * The split point is near the last record's key. Many applications write keys in order, and then most keys end up in
   * a partition that receives no further records.
   */
  splitIfFull(): boolean {
    const full = this.partitionAt(this.current);
    if (full.size < PARTITION_KEYS_MAX) return false;
    const sorted = full.takeSorted();
    const lastKeyPosition = countWhile(sorted, ({ key }) => key < this.lastKey);
    const cut = Math.min(Math.max(lastKeyPosition, SPLIT_KEYS_MIN), sorted.length - SPLIT_KEYS_MIN);
    const border = sorted[cut]?.key;
    assert(border !== undefined, "a split leaves keys on both sides");
    const lower = new Partition({ from: full.from, to: border }, sorted.slice(0, cut));
    const upper = new Partition({ from: border, to: full.to }, sorted.slice(cut));
    this.partitions.splice(this.current, 1, lower, upper);
    this.ends.splice(this.current, 0, border);
    return true;
  }

  /** Builds the index, one partition per step. The loader can't be used afterwards. */
  *building(): Steps<KeyIndex> {
    return new KeyIndex(yield* HistoryTree.building(this.sortedRuns()), this.keyBytes);
  }

  private *sortedRuns(): Generator<KeyHistory[], void, undefined> {
    for (const partition of this.partitions) yield partition.takeSorted();
  }

  private historyOf(key: KeyText): KeyHistory {
    const { from, to } = this.partitionAt(this.current);
    if (key < from || key >= to) this.current = countWhile(this.ends, (end) => end <= key);
    this.lastKey = key;
    const history = this.partitionAt(this.current).historyOf(key);
    const isNewKey = history.isEmpty;
    if (isNewKey) {
      this.keys++;
      this.keyBytes += key.length;
    }
    return history;
  }

  private partitionAt(position: number): Partition {
    const partition = this.partitions[position];
    assert(partition !== undefined, "every key belongs to a partition");
    return partition;
  }
}

/** The histories of the keys from `from` (included) to `to` (excluded). */
class Partition {
  readonly from: KeyText;
  readonly to: KeyText;
  private histories: KeyHistory[];
  /**
   * A hash table with linear probing. An empty slot holds 0. In a used slot, the low 12 bits hold a position in
   * `histories` plus 1, and the high 4 bits hold a tag from the key's hash, which avoids most key comparisons. The
   * table is built when the partition receives a record. Until then it is undefined, and `histories` is sorted.
   */
  private slots: Uint16Array | undefined;

  constructor({ from, to }: { readonly from: KeyText; readonly to: KeyText }, sorted: KeyHistory[]) {
    this.from = from;
    this.to = to;
    this.histories = sorted;
  }

  get size(): number {
    return this.histories.length;
  }

  /** Returns the history of `key`, after adding an empty history if the key is new. */
  historyOf(key: KeyText): KeyHistory {
    const { histories } = this;
    this.slots ??= this.hashAll();
    const position = this.findOrInsert(this.slots, key, histories.length);
    histories[position] ??= new KeyHistory(key);
    return histories[position];
  }

  /** Empties the partition, and returns its histories in the order of their keys. */
  takeSorted(): KeyHistory[] {
    const { histories, slots } = this;
    this.histories = [];
    this.slots = undefined;
    const isSorted = slots === undefined;
    return isSorted ? histories : histories.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  private hashAll(): Uint16Array {
    const slots = new Uint16Array(SLOTS);
    for (const [position, { key }] of this.histories.entries()) this.findOrInsert(slots, key, position);
    return slots;
  }

  /** Returns the position of `key` in `histories`. A new key is inserted into the table with `newPosition`. */
  private findOrInsert(slots: Uint16Array, key: KeyText, newPosition: number): number {
    assert(newPosition < POSITION_MASK, "a full partition is split");
    const hash = hashOf(key);
    const tag = hash & ~POSITION_MASK;
    for (let at = hash & POSITION_MASK; ; at = (at + 1) & POSITION_MASK) {
      const slot = slots[at] as number;
      if (slot === 0) {
        slots[at] = tag | (newPosition + 1);
        return newPosition;
      }
      const position = (slot & POSITION_MASK) - 1;
      if ((slot & ~POSITION_MASK) === tag && this.histories[position]?.key === key) return position;
    }
  }
}

/** FNV-1a, folded to 16 bits. */
function hashOf(key: KeyText): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return (hash ^ (hash >>> 16)) & 0xffff;
}
