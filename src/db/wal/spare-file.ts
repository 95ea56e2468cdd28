// The spare file, which becomes the log's next segment, so that an append need not allocate one. It is either a new
// file of zeros, which a restart keeps, or a recycled segment: an obsolete one, which saves writing the zeros.
import type { DiskOperation } from "./disk.ts";
import { SPARE_FILE, UNSYNCED_SPARE_FILE } from "./file-names.ts";
import { type SegmentSpan, segmentName } from "./segment.ts";

/** By default, a compaction of large entries makes four or five segments obsolete at once. */
export const RECYCLABLE_MAX = 5;

/**
 * - "taken": an append is renaming the file, so no new spare may be created yet.
 * - "skipped": the disk had no space for it, so an append creates the next segment when that is needed.
 */
type State = "none" | "preparing" | "ready" | "taken" | "skipped";

export class SpareFile {
  private readonly segmentBytes: number;
  private _state: State;
  private isRecycled = false;
  /** The obsolete segments that are kept to become spare files, oldest first. Recovery deletes them. */
  private recyclable: readonly SegmentSpan[] = [];

  constructor({ segmentBytes, exists }: { readonly segmentBytes: number; readonly exists: boolean }) {
    this.segmentBytes = segmentBytes;
    this._state = exists ? "ready" : "none";
  }

  get state(): State {
    return this._state;
  }

  get recyclableCount(): number {
    return this.recyclable.length;
  }

  /**
   * Keeps at most `countMax` obsolete segments, and returns those to delete. The log must have no gap, so the kept ones
   * are the newest, and all follow the last segment that has another size.
   */
  recycle(segments: readonly SegmentSpan[], countMax: number): readonly SegmentSpan[] {
    const obsolete = [...this.recyclable, ...segments];
    const lastIrregular = obsolete.findLastIndex(({ fileBytes }) => fileBytes !== this.segmentBytes);
    const removed = obsolete.slice(0, Math.max(obsolete.length - countMax, lastIrregular + 1));
    this.recyclable = obsolete.slice(removed.length);
    return removed;
  }

  /** Turns the oldest recyclable segment into the spare file, or else fills a new file with zeros. */
  prepare(): { readonly from: string; readonly operations: readonly DiskOperation[] } {
    this._state = "preparing";
    const [oldest, ...rest] = this.recyclable;
    this.recyclable = rest;
    this.isRecycled = oldest !== undefined;
    const from = oldest === undefined ? UNSYNCED_SPARE_FILE : segmentName(oldest.number);
    const rename = { type: "rename", from, to: SPARE_FILE } as const;
    // A power failure must not leave a new segment's header under the old segment's name.
    const operations: readonly DiskOperation[] = this.isRecycled
      ? [rename, { type: "sync-directory" }]
      : [{ type: "create", name: from, length: this.segmentBytes }, { type: "sync", name: from }, rename];
    return { from, operations };
  }

  onPrepared({ isSkipped }: { readonly isSkipped: boolean }): void {
    this._state = isSkipped ? "skipped" : "ready";
  }

  /** Gives the file to an append that starts a segment. Returns undefined if that append must create a file. */
  take(): { readonly isRecycled: boolean } | undefined {
    if (this._state === "skipped") this._state = "none";
    if (this._state !== "ready") return undefined;
    this._state = "taken";
    return { isRecycled: this.isRecycled };
  }

  onAppended(): void {
    if (this._state === "taken") this._state = "none";
  }
}
