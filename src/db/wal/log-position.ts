// A summary of the log after a sequence of items: hard state, last index and snapshots. Each segment begins with this
// summary, so that earlier segments can be deleted. Every new item is validated against it.
import type { HardState, LogIndex } from "../../raft/index.ts";
import type { Item, SnapshotPlace } from "./items.ts";

/**
 * The number of snapshots kept. The log after the oldest is kept too, so recovery survives one corrupt snapshot file.
 */
const SNAPSHOTS_KEPT = 2;

export class LogPosition {
  hardState: HardState | undefined;
  lastIndex: LogIndex = 0;
  /** The durable snapshots of this log that are kept, ascending. */
  snapshots: readonly SnapshotPlace[] = [];

  copy(): LogPosition {
    const copy = new LogPosition();
    copy.hardState = this.hardState;
    copy.lastIndex = this.lastIndex;
    copy.snapshots = this.snapshots;
    return copy;
  }

  /** The items that repeat this position at the head of a segment. */
  get items(): readonly Item[] {
    const { hardState, lastIndex, snapshots } = this;
    const position: Item = { type: "position", lastIndex, snapshots };
    return hardState === undefined ? [position] : [position, { type: "hard state", hardState }];
  }

  /** The index up to which entries may be deleted: that of the older snapshot, or 0 until there are two snapshots. */
  get compactedIndex(): LogIndex {
    if (this.snapshots.length < SNAPSHOTS_KEPT) return 0;
    return this.snapshots[0]?.index ?? 0;
  }

  /** Applies an item. Returns a description of the problem if it is inconsistent with the log. */
  apply(item: Item): string | undefined {
    switch (item.type) {
      case "entry":
        return this.applyEntry(item.entry.index);
      case "hard state":
        this.hardState = item.hardState;
        return item.hardState.commitIndex > this.lastIndex
          ? `commit index ${item.hardState.commitIndex} lies beyond the log, which ends with ${this.lastIndex}`
          : undefined;
      case "compacted":
        // A local snapshot covers a prefix of the log.
        this.snapshots = [...this.snapshots, { index: item.index, term: item.term }].slice(-SNAPSHOTS_KEPT);
        return item.index > this.lastIndex
          ? `a snapshot at index ${item.index} lies beyond the log, which ends with ${this.lastIndex}`
          : undefined;
      case "installed":
        // A snapshot from the leader replaces the whole log.
        this.snapshots = [{ index: item.index, term: item.term }];
        this.lastIndex = item.index;
        return undefined;
      case "position":
        return item.lastIndex === this.lastIndex
          ? undefined
          : `a segment expects the preceding log to end at index ${item.lastIndex}, but it ends at ${this.lastIndex}`;
    }
  }

  private applyEntry(index: LogIndex): string | undefined {
    const compacted = this.snapshots.at(-1)?.index ?? 0;
    if (index > this.lastIndex + 1) return `entry ${index} leaves a gap after entry ${this.lastIndex}`;
    if (index <= compacted) return `entry ${index} overwrites an entry covered by the snapshot at index ${compacted}`;
    this.lastIndex = index;
    return undefined;
  }
}
