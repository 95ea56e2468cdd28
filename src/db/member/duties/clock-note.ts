// Saves the cluster clock (db/replica/leases/cluster-clock.ts) across restarts, so that key TTLs keep running while the
// member is down. The clock is saved in a note, which is a small local file (see ../note.ts).
//
// The note stores the offset between the cluster clock and this machine's wall clock. It is rewritten if the wall clock
// jumps while the member runs, so the wall clock measures only the downtime.
//
// In a ClockState, `timeMs` is the newest timestamp received from a leader, `term` is that leader's term, and
// `offsetMs` is the cluster time minus the local time.

import type { Clock } from "../../../base/index.ts";
import type { BackupTime } from "../../mvcc/index.ts";
import { type ClockState, RESTORED } from "../../replica/index.ts";
import { Note, noteText } from "../note.ts";
import type { NoteFiles } from "../ports.ts";

/**
 * How far the saved `timeMs` is set ahead of the newest timestamp received from the leader.
 *
 * A member resets its clock to any leader timestamp that is newer than `timeMs`. After a restart, replaying such a
 * timestamp from the log would undo the downtime that was just added. Setting `timeMs` ahead prevents this without
 * rewriting the note for every put.
 */
const AHEAD_MS = 10_000;
/**
 * The saved clock deliberately lags the running clock, so that clock drift doesn't make keys expire early. It is
 * written with a lag of `noted`, and rewritten when the lag leaves the range from `min` to `max`.
 */
const LAG_MS = { min: 10, noted: 50, max: 500 };
const CHECK_MS = 100;
/** The term of a clock that has never received the cluster time from a leader. */
const UNSET_TERM = 0;

export const CLOCK_NOTE = "cluster-clock";

export class ClockNote {
  private readonly note: Pick<Note<ClockState>, "read" | "write">;
  private readonly clock: Pick<Clock, "now" | "wallMs">;
  /** The content of the note. Its `offsetMs` is relative to the wall clock, not the monotonic clock. */
  private noted: ClockState | undefined;
  /** The saved clock, advanced by the downtime. The replica starts with this state. */
  readonly restored: ClockState | undefined;
  private checkedAt = Number.NEGATIVE_INFINITY;

  constructor(note: ClockNote["note"], clock: ClockNote["clock"]) {
    this.note = note;
    this.clock = clock;
    this.noted = note.read();
    // Convert the offset from the wall clock to the monotonic clock. The wall clock kept running during the downtime.
    this.restored = this.noted && { ...this.noted, offsetMs: this.noted.offsetMs + clock.wallMs() - clock.now() };
  }

  /** Rewrites the note if it is out of date with the replica's clock. Call this after each turn of ReplicaLoop. */
  keep({ term, timeMs, offsetMs }: ClockState): void {
    const { noted, restored, clock } = this;
    const now = clock.now();
    if (term === UNSET_TERM) return;
    // A new term is saved immediately. Within a term, the note is checked at most once per CHECK_MS.
    const isSameTerm = noted !== undefined && noted.term === term;
    if (isSameTerm && now - this.checkedAt < CHECK_MS) return;
    this.checkedAt = now;

    const clusterNow = now + offsetMs;
    const running: RunningClock = {
      timeMs,
      wallOffsetMs: clusterNow - clock.wallMs(),
      isRestored: restored !== undefined && restored.term === term && restored.timeMs === timeMs,
    };
    if (isSameTerm && isFarEnoughAhead(noted, running) && isLagInRange(noted, running)) return;

    this.noted = {
      term,
      timeMs: running.isRestored ? timeMs : timeMs + AHEAD_MS,
      offsetMs: running.wallOffsetMs - LAG_MS.noted,
    };
    this.note.write(this.noted);
  }
}

/** The replica's clock, in a form that can be compared with the note. */
interface RunningClock {
  readonly timeMs: number;
  /** The cluster time minus the wall clock time. */
  readonly wallOffsetMs: number;
  /**
   * Whether no newer timestamp has arrived since the restart. The replica then still runs on the state from the note,
   * which already includes AHEAD_MS and the lag.
   */
  readonly isRestored: boolean;
}

/** Whether the leader's timestamps have used up less than half of AHEAD_MS, which leaves time to rewrite the note. */
function isFarEnoughAhead(noted: ClockState, running: RunningClock): boolean {
  return running.isRestored || running.timeMs + AHEAD_MS / 2 < noted.timeMs;
}

function isLagInRange(noted: ClockState, running: RunningClock): boolean {
  let lagMs = running.wallOffsetMs - noted.offsetMs;
  if (running.isRestored) lagMs += LAG_MS.noted; // the running clock itself lags the cluster by this much
  return lagMs >= LAG_MS.min && lagMs <= LAG_MS.max;
}

/** Returns the timestamp for a backup taken now, or undefined if the member has never learned the cluster time. */
export function backupTimeOf(state: ClockState | undefined, clock: ClockNote["clock"]): BackupTime | undefined {
  if (state === undefined || state.term === UNSET_TERM) return undefined;
  return { clusterMs: Math.max(0, Math.floor(clock.now() + state.offsetMs)), wallMs: Math.ceil(clock.wallMs()) };
}

/** Reads the saved clock of a stopped member. The returned offset is relative to the monotonic time of `clock`. */
export function notedClock(notes: Pick<NoteFiles, "read">, clock: ClockNote["clock"]): ClockState | undefined {
  const readOnly = { read: notes.read, write: () => Promise.resolve() };
  return new ClockNote(new Note(CLOCK_NOTE, readOnly, { warn: () => undefined }), clock).restored;
}

/**
 * Returns the content of the clock note for a member that is restored from a backup at `wallMs`. The age of the backup
 * counts as downtime. A backup whose timestamp is in the future has an age of zero.
 */
export function restoredClockNote(backup: BackupTime, wallMs: number): string {
  const offsetMs = backup.clusterMs - Math.min(backup.wallMs, wallMs);
  // With the largest possible `timeMs`, no timestamp in the restored data can reset the clock (see AHEAD_MS).
  return noteText({ term: RESTORED.term, timeMs: Number.MAX_SAFE_INTEGER, offsetMs } satisfies ClockState);
}
