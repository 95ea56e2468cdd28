// The background lane of disk work: saves snapshots so that the log can be compacted, deletes old segments,
// preallocates the next one, and raises the synced mark. No request waits for any of it, unless the disk is nearly full.
import { assert } from "../../base/index.ts";
import type { Wal, Work } from "../wal/index.ts";
import type { LogCompactor, StoreInUse } from "./snapshots/log-compactor.ts";

/**
 * How often the synced mark is raised while the log is busy. Damage to older records is never mistaken for a torn
 * write. Each raise costs one extra sync of a sector.
 */
const MARK_INTERVAL_MS = 1000;

/** A spare segment must leave this much for the store. */
const COMMIT_BYTES = 4 * 1024 * 1024;
/** The spare, the segment that an append creates if the spare is late, and as much for the writes in flight. */
const RACING_SEGMENTS = 3;

export class Background {
  private readonly wal: Wal;
  private readonly compactor: LogCompactor;
  private inFlight: { readonly work: Work; readonly done?: () => void } | undefined;
  private markedAt: number;

  constructor(wal: Wal, compactor: LogCompactor, now: number) {
    this.wal = wal;
    this.compactor = compactor;
    this.markedAt = now;
  }

  /** The next piece of work, if none is in flight. `idle`: the disk has nothing more urgent to do. */
  start(state: StoreInUse, { idle, now }: { readonly idle: boolean; readonly now: number }): Work | undefined {
    if (this.inFlight !== undefined) return undefined;
    this.inFlight = this.compactor.start(state) ?? this.maintainLog(state, { idle, now });
    return this.inFlight?.work;
  }

  /** Whether appends must wait for the spare segment, because the disk couldn't hold another one beside it. */
  holdsAppends(freeBytes: number): boolean {
    return this.wal.isPreparingSpare && freeBytes <= RACING_SEGMENTS * this.wal.nextSegmentBytes + COMMIT_BYTES;
  }

  private maintainLog(
    { freeBytes }: StoreInUse,
    { idle, now }: { idle: boolean; now: number },
  ): { readonly work: Work } | undefined {
    const isMarkDue = idle || now - this.markedAt >= MARK_INTERVAL_MS;
    const work = this.wal.background({ isMarkDue, hasRoom: freeBytes > this.wal.nextSegmentBytes + COMMIT_BYTES });
    if (isMarkDue) this.markedAt = now;
    return work && { work };
  }

  /** The operations of the work are done. */
  done(): void {
    assert(this.inFlight !== undefined, "only work that is in flight ends");
    const { work, done } = this.inFlight;
    this.inFlight = undefined;
    work.done();
    done?.();
  }
}
