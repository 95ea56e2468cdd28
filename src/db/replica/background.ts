// The lane of disk work that no one waits for: tickets that let the log be compacted, old and new segments, the synced mark.
import { assert } from "../../base/index.ts";
import type { Wal, Work } from "../wal/index.ts";
import type { LogCompactor, StoreInUse } from "./snapshots/log-compactor.ts";

/**
 * How often the mark is raised while the log is busy. Damage to records older than this is never mistaken for a torn write. Each time
 * costs one more sync of a sector.
 */
const MARK_INTERVAL_MS = 1000;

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
    this.inFlight = this.compactor.start(state) ?? this.maintainLog(idle, now);
    return this.inFlight?.work;
  }

  private maintainLog(idle: boolean, now: number): { readonly work: Work } | undefined {
    const isMarkDue = idle || now - this.markedAt >= MARK_INTERVAL_MS;
    const work = this.wal.background({ isMarkDue });
    if (isMarkDue) this.markedAt = now;
    return work && { work };
  }

  /** The operations of the work are done. */
  done(): void {
    assert(this.inFlight !== undefined, "only work that is under way ends");
    const { work, done } = this.inFlight;
    this.inFlight = undefined;
    work.done();
    done?.();
  }
}
