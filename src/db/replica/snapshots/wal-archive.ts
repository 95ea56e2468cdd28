// Serves followers the entries that a leader has dropped from memory, by reading them back from its WAL.
//
// Problem: a follower that receives a snapshot also needs every entry that is written during the transfer. If the log
// in memory cannot hold them, the follower needs another snapshot, and so on for as long as the writes continue.
//
// Idea: those entries are in the WAL anyway. The leader postpones the deletion of their segments, remembers only their
// terms, and reads them in the background when Raft asks for them. Member 1 leads, and sends its store to member 3:
//
//   1 -> 3   the store as of entry 100. Meanwhile the log grows to 900, and entries up to 800 are dropped from memory
//   1 -> 3   entries 101 to 800 from the WAL, one read at a time, at the pace of member 3's store (replay-window.ts)
//   1 -> 3   entries 801 to 900 from memory. Member 1 deletes the old segments
//
// The archive holds only committed entries, and ends directly before Raft's first entry. Nothing about it is durable.
// log-retention.ts decides for whom it is kept, and for how long.
import type { Entry, LogArchive, LogIndex, NodeId, RaftNode, Term } from "../../../raft/index.ts";
import { LogReader, type Wal, type Work } from "../../wal/index.ts";
import type { ReplicaObserver } from "../observer.ts";
import type { StoreChunkResponse } from "../peer-message.ts";
import { ArchivedRange } from "./archived-range.ts";
import { ReplayWindow } from "./replay-window.ts";
import type { SnapshotSender } from "./snapshot-sender.ts";

export type Compaction = Required<Parameters<RaftNode["compact"]>[0]>;

/** A follower's position in the archive. */
interface Cursor {
  readonly reader: LogReader;
  /** The entries of the last read. If there are none, Raft is waiting for the next read. */
  entries: readonly Entry[];
  readonly window: ReplayWindow;
}

interface Parts {
  readonly node: RaftNode;
  readonly wal: Wal;
  readonly observer: ReplicaObserver;
  readonly sender: Pick<SnapshotSender, "newStreamNumber" | "probeStore">;
}

export class WalArchive implements LogArchive {
  private readonly parts: Parts;
  private readonly replayWindowBytes: number;
  private range: ArchivedRange | undefined;
  private readonly cursors = new Map<NodeId, Cursor>();

  constructor(parts: Parts, { replayWindowBytes }: { readonly replayWindowBytes: number }) {
    this.parts = parts;
    this.replayWindowBytes = replayWindowBytes;
  }

  termAt(index: LogIndex): Term | undefined {
    return this.currentRange?.termAt(index);
  }

  entries(follower: NodeId, from: LogIndex): readonly Entry[] {
    const cursor = this.cursors.get(follower);
    if (cursor?.reader.nextIndex === from) {
      cursor.entries = [];
      return [];
    }
    const first = cursor?.entries[0];
    if (cursor !== undefined && first !== undefined && first.index <= from && from < cursor.reader.nextIndex)
      return cursor.entries.slice(from - first.index);
    this.seek(follower, from);
    return [];
  }

  /** Whether a follower whose log ends at `index` needs entries from the archive, and the archive has them. */
  continuesFrom(index: LogIndex): boolean {
    return this.termAt(index) !== undefined && this.termAt(index + 1) !== undefined;
  }

  /** Whether Raft has asked for entries for this follower, which has yet to receive all of them. */
  isServing(follower: NodeId): boolean {
    return this.cursors.has(follower);
  }

  /** Estimates the size of the archived entries after `index`. */
  bytesAfter(index: LogIndex): number {
    return this.currentRange?.bytesAfter(index) ?? 0;
  }

  /** Compacts Raft's log, and adds the dropped entries to the archive. Call `retain` afterwards. */
  compact(compaction: Compaction): void {
    const { node } = this.parts;
    const index = node.firstIndex - 1;
    // Only the snapshot's term is needed.
    const { lastIncludedTerm: term } = node.snapshotAt({ index, state: compaction.state });
    const range = this.currentRange ?? new ArchivedRange({ index, term });
    const covered = node.entries({ from: node.firstIndex, to: compaction.index }) ?? [];
    node.compact(compaction);
    range.append(covered.filter((entry) => entry.index < node.firstIndex));
    this.range = range;
  }

  /** Keeps only the entries after each of these followers' indexes, from which the archive must continue. */
  retain(followers: ReadonlyMap<NodeId, LogIndex>): void {
    const oldestIndex = Math.min(...followers.values());
    if (followers.size === 0) this.range = undefined;
    this.range?.dropTo(oldestIndex);
    this.parts.wal.retainAfter(oldestIndex);
    for (const id of this.cursors.keys()) if (!followers.has(id)) this.cursors.delete(id);
  }

  tick(): void {
    for (const [follower, { window }] of this.cursors) this.probe(follower, window);
  }

  /** Handles a response, and ignores it unless it belongs to a probe. */
  receive(response: StoreChunkResponse): void {
    const window = this.cursors.get(response.from)?.window;
    if (window?.receive(response)) this.probe(response.from, window);
  }

  get isReadDue(): boolean {
    return this.cursors.size > 0 && this.waitingCursor() !== undefined;
  }

  /** Returns the next read, if Raft is waiting for one. After a failed read, the followers receive a snapshot. */
  startRead(): Work | undefined {
    const { wal, observer } = this.parts;
    const waiting = this.waitingCursor();
    if (waiting === undefined) return undefined;
    const { follower, cursor } = waiting;
    observer.limitReached?.("log read back");
    return wal.read(cursor.reader, (result) => {
      if ("damage" in result) {
        observer.logUnreadable?.(result.damage);
        this.retain(new Map());
      } else if (this.cursors.get(follower) === cursor) {
        // Raft has not moved the follower to another position during the read.
        cursor.entries = result.entries;
        cursor.window.add(result.entries);
        if (!cursor.window.isProbing) this.probe(follower, cursor.window);
        if (cursor.window.isFull) observer.limitReached?.("replay window");
      }
    });
  }

  /** The range, unless a snapshot from another leader has since replaced the log that it preceded. */
  private get currentRange(): ArchivedRange | undefined {
    return this.range?.lastIndex === this.parts.node.firstIndex - 1 ? this.range : undefined;
  }

  private seek(follower: NodeId, from: LogIndex): void {
    const window =
      this.cursors.get(follower)?.window ??
      new ReplayWindow(this.replayWindowBytes, () => this.parts.sender.newStreamNumber());
    window.rewindTo(from);
    const reader = new LogReader(from, (index) => this.termAt(index));
    this.cursors.set(follower, { reader, entries: [], window });
  }

  private waitingCursor(): { readonly follower: NodeId; readonly cursor: Cursor } | undefined {
    for (const [follower, cursor] of this.cursors) {
      const { reader, entries, window } = cursor;
      if (entries.length === 0 && !window.isFull && this.continuesFrom(reader.nextIndex - 1))
        return { follower, cursor };
    }
    return undefined;
  }

  private probe(follower: NodeId, window: ReplayWindow): void {
    const probe = window.dueProbe();
    if (probe !== undefined) this.parts.sender.probeStore(follower, probe);
  }
}
