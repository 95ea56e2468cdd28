// The note that carries the cluster's clock (db/replica/leases/cluster-clock.ts) through a restart.
//
// It holds the difference between that clock and this machine's wall clock. So the wall clock only measures how long the
// member was down. If it jumps while the member runs, the note is corrected.

import type { Clock } from "../../../base/index.ts";
import type { BackupTime } from "../../mvcc/index.ts";
import { type ClockState, RESTORED } from "../../replica/index.ts";
import { Note, noteText } from "../note.ts";
import type { NoteFiles } from "../ports.ts";

/**
 * The note also vouches for the leader's readings of this much later. Otherwise a follower would have to write it for
 * every put, or lose its downtime when it applies the last ones again.
 */
const VOUCHED_MS = 10_000;
/** The noted time lags by at least this much, for the drift of clocks meanwhile, and by at most that much. */
const LAG_MS = { min: 10, noted: 50, max: 500 };
const CHECK_MS = 100;

export const CLOCK_NOTE = "cluster-clock";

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

/** The time that a backup records now. Undefined: the member has never learned the cluster's time. */
export function backupTimeOf(state: ClockState | undefined, clock: ClockNote["clock"]): BackupTime | undefined {
  if (state === undefined || state.term === 0) return undefined;
  return { clusterMs: Math.max(0, Math.floor(clock.now() + state.offsetMs)), wallMs: Math.ceil(clock.wallMs()) };
}

/** The clock of a member that isn't running, for the monotonic time of `clock`. */
export function notedClock(notes: Pick<NoteFiles, "read">, clock: ClockNote["clock"]): ClockState | undefined {
  const readOnly = { read: notes.read, write: () => Promise.resolve() };
  return new ClockNote(new Note(CLOCK_NOTE, readOnly, { warn: () => undefined }), clock).restored;
}

/**
 * The note of a member that is restored at `wallMs`. The backup's age counts as its downtime, or as none if the backup
 * seems to be from the future.
 */
export function restoredClockNote(backup: BackupTime, wallMs: number): string {
  const offsetMs = backup.clusterMs - Math.min(backup.wallMs, wallMs);
  return noteText({ term: RESTORED.term, timeMs: Number.MAX_SAFE_INTEGER, offsetMs } satisfies ClockState);
}
