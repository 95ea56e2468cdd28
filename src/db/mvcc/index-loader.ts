// The bulk load of a key index from the records of a store.
//
// Records come in the order of their revisions, so their keys may come in any order. Inserting a million keys into the
// tree one by one misses the processor's cache at almost every comparison. So the histories are first collected in hash
// tables, one for each range of keys. Then each table is sorted, and appended to the tree as a whole.
//
// A table that fills up is sorted and split. A single table would block the event loop whenever it grows, and while it
// is sorted. The tables aren't Maps: those miss the cache several times per key, and leave garbage as they grow.
import { assert, countWhile, type Steps } from "../../base/index.ts";
import { END_OF_KEYS, type KeyText } from "./bytes.ts";
import { HistoryTree } from "./history-tree.ts";
import { KeyHistory, type PutNumbers } from "./key-history.ts";
import { HISTORY_BYTES, KeyIndex } from "./key-index.ts";
import type { Revision } from "./revision.ts";

/** Sorting this many keys takes about 1 ms. */
export const PARTITION_KEYS_MAX = 2048;

/** A split leaves at least this many keys on each side. */
const SPLIT_KEYS_MIN = PARTITION_KEYS_MAX / 8;

/** A partition's hash table is at most half full. Invariant: a power of two, above PARTITION_KEYS_MAX. */
const SLOTS = 2 * PARTITION_KEYS_MAX;
/** The bits of a slot for a position; the others hold bits of the hash. */
const POSITION_MASK = SLOTS - 1;

export class IndexLoader {
  /** In the order of their keys. Every key belongs to one of them. */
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
   * Call it after each `restore`. True: it has split a partition, which is the work of a whole step.
   *
   * The split is near the newest key. Many programs write keys in order, and then most keys are left in a partition
   * that receives no further record.
   */
  splitIfFull(): boolean {
    const full = this.partitionAt(this.current);
    if (full.size < PARTITION_KEYS_MAX) return false;
    const sorted = full.takeSorted();
    const newest = countWhile(sorted, ({ key }) => key < this.lastKey);
    const cut = Math.min(Math.max(newest, SPLIT_KEYS_MIN), sorted.length - SPLIT_KEYS_MIN);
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
    if (history.isEmpty) {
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
   * A hash table with linear probing. A slot holds 0, or a position in `histories` plus 1, below a few bits of the key's
   * hash. Undefined until the partition receives a record; until then, `histories` is sorted.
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

  /** Adds an empty history if the key has none. */
  historyOf(key: KeyText): KeyHistory {
    const { histories } = this;
    this.slots ??= this.hashAll();
    const position = this.claim(this.slots, key, histories.length);
    histories[position] ??= new KeyHistory(key);
    return histories[position];
  }

  /** Empties the partition, and returns its histories in the order of their keys. */
  takeSorted(): KeyHistory[] {
    const { histories, slots } = this;
    this.histories = [];
    this.slots = undefined;
    return slots === undefined ? histories : histories.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  private hashAll(): Uint16Array {
    const slots = new Uint16Array(SLOTS);
    for (const [position, { key }] of this.histories.entries()) this.claim(slots, key, position);
    return slots;
  }

  /** The position of a key. One that isn't in the table gets the position `free`. */
  private claim(slots: Uint16Array, key: KeyText, free: number): number {
    assert(free < POSITION_MASK, "a full partition is split");
    const hash = hashOf(key);
    const tag = hash & ~POSITION_MASK;
    for (let at = hash & POSITION_MASK; ; at = (at + 1) & POSITION_MASK) {
      const slot = slots[at] as number;
      if (slot === 0) {
        slots[at] = tag | (free + 1);
        return free;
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
