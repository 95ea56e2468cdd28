// The bulk load of a key index from the records of a store.
//
// Records come in the order of their revisions, so their keys may come in any order. Inserting a million keys into the
// tree one by one misses the processor's cache at almost every comparison. So the histories are first collected in hash
// maps, one for each range of keys. Then each map is sorted, and appended to the tree as a whole.
//
// A map that fills up is split at its median key. A single map would block the event loop whenever it grows, and while
// it is sorted.
import { assert, countWhile, type Steps } from "../../base/index.ts";
import type { KeyText } from "./bytes.ts";
import { KeyHistory } from "./key-history.ts";
import { HISTORY_BYTES, KeyIndex } from "./key-index.ts";
import type { Revision } from "./revision.ts";
import { sortedByText, withAppended } from "./sorted-map.ts";

/** Sorting this many keys takes about 1 ms. */
export const PARTITION_KEYS_MAX = 2048;

/** The histories of the keys from `from` (included) to the `from` of the next partition. */
interface Partition {
  readonly from: KeyText;
  readonly histories: Map<KeyText, KeyHistory>;
}

export class IndexLoader {
  /** In the order of their keys. Every key belongs to one of them. */
  private readonly partitions: Partition[] = [{ from: "", histories: new Map() }];
  /** The position of the partition that received the last record. */
  private current = 0;
  private keys = 0;
  private liveKeys = 0;
  private keyBytes = 0;

  /** The `memoryBytes` of the index, if it were built now. */
  get memoryBytes(): number {
    return this.keyBytes + this.keys * HISTORY_BYTES;
  }

  /** Adds the next record. Returns the index's own copy of the key, as KeyIndex.put does. */
  restore(
    key: KeyText,
    revision: Revision,
    record: "tombstone" | { readonly created: number; readonly version: number },
  ): KeyText {
    const history = this.historyOf(key);
    if (history.isLive) this.liveKeys--;
    if (record === "tombstone") {
      if (history.isLive) history.tombstone(revision);
      else history.restoreTombstone(revision);
    } else if (history.isLive) {
      history.put(revision);
    } else {
      history.restore(revision, record);
    }
    if (history.isLive) this.liveKeys++;
    return history.key;
  }

  /** Call it after each `restore`. True: it has split a partition, which is the work of a whole step. */
  splitIfFull(): boolean {
    const { from, histories } = this.partitionAt(this.current);
    if (histories.size < PARTITION_KEYS_MAX) return false;
    const sorted = inKeyOrder(histories);
    const [lower, upper] = [sorted.slice(0, sorted.length / 2), sorted.slice(sorted.length / 2)];
    const median = upper[0];
    assert(median !== undefined, "a full partition has two halves");
    this.partitions.splice(this.current, 1, partitionOf(from, lower), partitionOf(median.key, upper));
    return true;
  }

  /** Builds the index, one partition per step. The loader can't be used afterwards. */
  *building(): Steps<KeyIndex> {
    let tree = sortedByText<KeyHistory>();
    for (const { histories } of this.partitions) {
      if (tree.size > 0) yield;
      const values = inKeyOrder(histories);
      tree = withAppended(tree, { keys: values.map(({ key }) => key), values });
      histories.clear();
    }
    return new KeyIndex(tree, { liveKeys: this.liveKeys, keyBytes: this.keyBytes });
  }

  private historyOf(key: KeyText): KeyHistory {
    this.current = countWhile(this.partitions, ({ from }) => from <= key) - 1;
    const { histories } = this.partitionAt(this.current);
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

function inKeyOrder(histories: Partition["histories"]): KeyHistory[] {
  return [...histories.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

function partitionOf(from: KeyText, sorted: readonly KeyHistory[]): Partition {
  const histories = new Map<KeyText, KeyHistory>();
  for (const history of sorted) histories.set(history.key, history);
  return { from, histories };
}
