// Bounds the memory of a follower that replays a backlog from the leader's WAL.
//
// Problem: Raft's window opens when the follower has written the entries to its WAL. But they stay in its memory, once
// in the log and again as rows, until its store has them on disk too. The store is slower than the WAL, so a fast link
// would move much of the backlog into the follower's memory.
//
// Idea: an entry from the archive counts as in flight until it is durable in the follower's store. To find that out,
// the leader sends a probe: an empty chunk of a store at that entry's index. A follower that has applied this index
// commits its own store, and responds "durable" when it is on disk (SnapshotReceiver.followUpProbe). The probe is
// repeated at every tick, because it may be lost, and because followers of earlier releases don't remember it: they
// only report their state at the moment it arrives.
//
// Member 1 leads, and the window has space for 200 entries:
//
//   1 -> 3   entries 1 to 100, and a probe for index 100
//   1 -> 3   entries 101 to 200. The window is full, and member 3 gets only heartbeats
//   3 -> 1   "durable"
//   1 -> 3   entries 201 to 300, and a probe for index 200
import { type Entry, entryBytes, type LogIndex } from "../../../raft/index.ts";
import { ENTRY_HEAP_BYTES } from "../options.ts";
import type { StoreChunkResponse } from "../peer-message.ts";

/** Asks whether a follower's store is durable up to `index`. The response repeats only `stream`. */
export interface StoreProbe {
  readonly stream: number;
  readonly index: LogIndex;
}

export class ReplayWindow {
  private readonly bytesMax: number;
  private readonly newStream: () => number;
  /** The batches of entries that may not be in the follower's store yet, oldest first. */
  private batches: { readonly lastIndex: LogIndex; readonly bytes: number }[] = [];
  private bytes = 0;
  private probe: StoreProbe | undefined;

  /** `newStream` returns a stream number that no snapshot transfer uses. */
  constructor(bytesMax: number, newStream: () => number) {
    this.bytesMax = bytesMax;
    this.newStream = newStream;
  }

  /** An empty window is never full, so that an entry of any size can be sent. */
  get isFull(): boolean {
    return this.bytes > this.bytesMax;
  }

  /** Whether a probe is waiting for its confirmation. */
  get isProbing(): boolean {
    return this.probe !== undefined;
  }

  add(entries: readonly Entry[]): void {
    const lastIndex = entries.at(-1)?.index;
    if (lastIndex === undefined) return;
    const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry) + ENTRY_HEAP_BYTES, 0);
    this.batches.push({ lastIndex, bytes });
    this.bytes += bytes;
  }

  /** Forgets the entries from `index` on. They were lost, so the follower could never confirm them. */
  rewindTo(index: LogIndex): void {
    this.keepBatches((lastIndex) => lastIndex < index);
    if (this.probe !== undefined && this.probe.index >= index) this.probe = undefined;
  }

  /** Returns the probe to send, if any. It makes the follower commit, so none is due until the window is half full. */
  dueProbe(): StoreProbe | undefined {
    const index = this.batches.at(-1)?.lastIndex;
    if (index !== undefined && 2 * this.bytes > this.bytesMax) this.probe ??= { stream: this.newStream(), index };
    return this.probe;
  }

  /** Returns whether the response confirms the current probe, which frees part of the window. */
  receive({ stream, state }: StoreChunkResponse): boolean {
    const { probe } = this;
    if (probe?.stream !== stream || state !== "durable") return false;
    this.probe = undefined;
    this.keepBatches((lastIndex) => lastIndex > probe.index);
    return true;
  }

  private keepBatches(isKept: (lastIndex: LogIndex) => boolean): void {
    this.batches = this.batches.filter(({ lastIndex }) => isKept(lastIndex));
    this.bytes = this.batches.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
