// The note that carries the cluster's clock (db/replica/leases/cluster-clock.ts) through a restart.
//
// It holds the difference between that clock and this machine's wall clock. So the wall clock only measures how long the
// member was down. If it jumps while the member runs, the note is corrected.
import type { Clock } from "../../../base/index.ts";
import type { ClockState } from "../../replica/index.ts";
import type { Note } from "../note.ts";

/**
 * The note also vouches for the leader's readings of this much later. Otherwise a follower would have to write it for
 * every put, or lose its downtime when it applies the last ones again.
 */
const VOUCHED_MS = 10_000;
/** The noted time lags by at least this much, for the drift of clocks meanwhile, and by at most that much. */
const LAG_MS = { min: 10, noted: 50, max: 500 };
const CHECK_MS = 100;

export class ClockNote {
  private readonly note: Pick<Note<ClockState>, "read" | "write">;
  private readonly clock: Pick<Clock, "now" | "wallMs">;
  /** Its offset is that from the wall clock. */
  private noted: ClockState | undefined;
  /** The clock with which the replica starts. */
  readonly restored: ClockState | undefined;
  private checkedAt = Number.NEGATIVE_INFINITY;

  constructor(note: ClockNote["note"], clock: ClockNote["clock"]) {
    this.note = note;
    this.clock = clock;
    this.noted = note.read();
    this.restored = this.noted && { ...this.noted, offsetMs: this.noted.offsetMs + clock.wallMs() - clock.now() };
  }

  /** Writes the note if it no longer fits. Called after each turn. */
  keep({ term, timeMs, offsetMs }: ClockState): void {
    const { noted, restored, clock } = this;
    const now = clock.now();
    if (term === 0 || (term === noted?.term && now - this.checkedAt < CHECK_MS)) return;
    this.checkedAt = now;
    const fromWallMs = offsetMs + now - clock.wallMs();
    // A restored clock has its lag already, and no new reading to vouch from.
    const isRestored = term === restored?.term && timeMs === restored.timeMs;
    if (term === noted?.term) {
      const lagMs = fromWallMs - noted.offsetMs + (isRestored ? LAG_MS.noted : 0);
      const isVouched = isRestored || timeMs + VOUCHED_MS / 2 < noted.timeMs;
      if (isVouched && lagMs >= LAG_MS.min && lagMs <= LAG_MS.max) return;
    }
    this.noted = { term, timeMs: isRestored ? timeMs : timeMs + VOUCHED_MS, offsetMs: fromWallMs - LAG_MS.noted };
    this.note.write(this.noted);
  }
}
