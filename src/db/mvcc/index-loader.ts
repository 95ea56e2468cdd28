// The bulk load of a key index from the records of a store.
//
// Records come in the order of their revisions, so their keys may come in any order. Inserting a million keys into the
// tree one by one misses the processor's cache at almost every comparison. So the histories are first collected in hash
// maps, one for each range of keys. Then each map is sorted, and appended to the tree as a whole.
//
// A map that fills up is sorted and split. A single map would block the event loop whenever it grows, and while it is
// sorted.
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

export class IndexLoader {
  /** In the order of their keys. Every key belongs to one of them. */
  private readonly partitions = [new Partition({ from: "", to: END_OF_KEYS }, [])];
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
    if (full.byKey().size < PARTITION_KEYS_MAX) return false;
    const sorted = full.takeSorted();
    const newest = countWhile(sorted, ({ key }) => key < this.lastKey);
    const cut = Math.min(Math.max(newest, SPLIT_KEYS_MIN), sorted.length - SPLIT_KEYS_MIN);
    const border = sorted[cut]?.key;
    assert(border !== undefined, "a split leaves keys on both sides");
    const lower = new Partition({ from: full.from, to: border }, sorted.slice(0, cut));
    const upper = new Partition({ from: border, to: full.to }, sorted.slice(cut));
    this.partitions.splice(this.current, 1, lower, upper);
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
    if (key < from || key >= to) this.current = countWhile(this.partitions, (partition) => partition.to <= key);
    this.lastKey = key;
    const histories = this.partitionAt(this.current).byKey();
    const known = histories.get(key);
    if (known !== undefined) return known;
    const created = new KeyHistory(key);
    histories.set(key, created);
    this.keys++;
    this.keyBytes += key.length;
    return created;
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
  /** A sorted array, until the partition receives a record. */
  private histories: KeyHistory[] | Map<KeyText, KeyHistory>;

  constructor({ from, to }: { readonly from: KeyText; readonly to: KeyText }, sorted: KeyHistory[]) {
    this.from = from;
    this.to = to;
    this.histories = sorted;
  }

  byKey(): Map<KeyText, KeyHistory> {
    if (!Array.isArray(this.histories)) return this.histories;
    const byKey = new Map<KeyText, KeyHistory>();
    for (const history of this.histories) byKey.set(history.key, history);
    this.histories = byKey;
    return byKey;
  }

  /** Empties the partition, and returns its histories in the order of their keys. */
  takeSorted(): KeyHistory[] {
    const { histories } = this;
    this.histories = [];
    return Array.isArray(histories) ? histories : [...histories.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  }
}
