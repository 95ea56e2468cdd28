// Rebuilds a log's entries and hard state during recovery, by replaying its items in order. Besides entries and hard
// states, there are three types of items: "position" summarizes the log at the head of a segment, "compacted" records a
// local snapshot, and "installed" records a snapshot from the leader, which replaces the whole log.
import type { Entry, HardState, LogIndex } from "../../raft/index.ts";
import type { Item, SnapshotPlace } from "./items.ts";
import { LogPosition } from "./log-position.ts";

export class Replay {
  readonly position = new LogPosition();
  private entries: Entry[] = [];
  /** The index of the first entry held. */
  private firstIndex: LogIndex = 1;
  private begun = false;

  /** Applies the items of one record. Returns a description of the problem if they are inconsistent with the log. */
  apply(items: readonly Item[]): string | undefined {
    for (const item of items) {
      if (!this.begun && item.type === "position") this.begin(item);
      const problem = this.position.apply(item);
      if (problem !== undefined) return problem;
      if (item.type === "entry") this.put(item.entry);
      if (item.type === "installed") this.restart(item.index);
      if (item.type === "compacted") this.forget(this.position.compactedIndex);
      this.begun = true;
    }
    return undefined;
  }

  /** Whether all entries after this snapshot are present. Without a snapshot, the log must begin at index 1. */
  reaches(snapshot: SnapshotPlace | undefined): boolean {
    return (snapshot?.index ?? 0) >= this.firstIndex - 1;
  }

  /** The entries after this snapshot. */
  entriesAfter(snapshot: SnapshotPlace | undefined): readonly Entry[] {
    return this.entries.slice((snapshot?.index ?? 0) + 1 - this.firstIndex);
  }

  /** Returns the entry at `index`, or undefined if it isn't in memory. */
  entryAt(index: LogIndex): Entry | undefined {
    return this.entries[index - this.firstIndex];
  }

  /** Returns the latest hard state, with its commit index raised to the snapshot's index if that is higher. */
  hardStateWith(snapshot: SnapshotPlace | undefined): HardState | undefined {
    const { hardState } = this.position;
    if (hardState === undefined || snapshot === undefined) return hardState;
    return { ...hardState, commitIndex: Math.max(hardState.commitIndex, snapshot.index) };
  }

  /** Starts from the summary at the head of the oldest segment, which stands in for any deleted segments. */
  private begin({ lastIndex, snapshots }: Item & { type: "position" }): void {
    this.position.lastIndex = lastIndex;
    this.position.snapshots = snapshots;
    this.restart(lastIndex);
  }

  /** Adds an entry, after discarding any entries from its index on. */
  private put(entry: Entry): void {
    // An entry may overwrite one in a deleted segment. It then replaces all collected entries, and becomes the first.
    if (entry.index < this.firstIndex) this.firstIndex = entry.index;
    const place = entry.index - this.firstIndex;
    if (place < this.entries.length) this.entries.length = place;
    this.entries.push(entry);
  }

  private restart(lastIndex: LogIndex): void {
    this.entries = [];
    this.firstIndex = lastIndex + 1;
  }

  /** Frees the entries before the snapshot at `index`. */
  private forget(index: LogIndex): void {
    // The entry at `index` itself stays, so that recovery can compare its term with the snapshot's.
    if (index <= this.firstIndex) return;
    this.entries = this.entries.slice(index - this.firstIndex);
    this.firstIndex = index;
  }
}
