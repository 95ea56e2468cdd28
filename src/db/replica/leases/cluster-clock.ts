// The cluster clock, against which keys with a TTL expire.
//
// Problem: a TTL must keep running through restarts and leader changes. But a wall-clock deadline would expire a key
// early on a machine whose clock is ahead.
//
// Idea: running members never compare their clocks. The leader keeps the cluster time, and writes a reading of it into every
// entry that sets or checks a deadline. Every other member takes the leader's newest reading, and adds the time that
// has passed locally since the reading arrived. A reading is already old when it arrives, so a member's cluster time
// may lag behind the leader's, but is never ahead of it.
//
//   member 1 leads, and its time is 500 s     it appends a put with a TTL of 60 s: the deadline is 560 s
//   member 2 applies the put 0.01 s later     its time is now 500 s, and that of member 1 is 500.01 s
//   all stop for 40 s, by their own clocks
//   member 2 leads, and its time is 540 s     the key expires 20 s later: 0.01 s late
//
// A member adopts a newer reading even if that sets its cluster time back. Suppose the leader of term 6 lags behind the
// leader of term 5: a member that kept the time of term 5 would reach the deadlines of term 6 too early. For the same
// reason, a leader issues no reading before it has applied all entries of earlier terms.
//
// Only the downtime of a whole cluster is measured with wall clocks; see voter-clocks.ts.
import type { Term } from "../../../raft/index.ts";

/** The cluster time as read by the leader of `term`. Readings never decrease in the committed log. */
export interface ClockReading {
  readonly term: Term;
  readonly timeMs: number;
}

/** The state of a member's cluster clock. `term` and `timeMs` are the newest reading that the member has adopted. */
export interface ClockState extends ClockReading {
  /** The cluster's time minus the member's monotonic clock. */
  readonly offsetMs: number;
}

/** Later than any real reading. A leader stores it as `timeMs`, so that `reported` ignores its own readings. */
const WHOLE_TERM_MS = Number.MAX_SAFE_INTEGER;

export class ClusterClock {
  private _state: ClockState;
  /** The last term in which this process was the source of the cluster time. */
  private ledTerm: Term | undefined;
  /** Whether a leader has set this clock since the process started. Otherwise the time depends on the wall clock. */
  isSynchronized = false;

  /** `saved` is the state from before a restart, with the downtime added. Without it, the cluster time starts at 0. */
  constructor(saved: ClockState | undefined, now: number) {
    this._state = saved ?? { term: 0, timeMs: 0, offsetMs: -now };
    // Ensures that the restored time is not negative.
    this.committed({ term: 0, timeMs: 0 }, now);
  }

  /** The current state. Each change creates a new object, so callers can detect changes by identity. */
  get state(): ClockState {
    return this._state;
  }

  /** Converts a time of the local monotonic clock to cluster time, rounded down to whole ms. */
  timeAt(now: number): number {
    return Math.floor(now + this._state.offsetMs);
  }

  /**
   * Makes this member the source of the cluster time, which continues from `timeMs`. Call it when the leader has
   * applied all entries of earlier terms.
   */
  lead({ term, timeMs }: ClockReading, now: number): void {
    this.ledTerm = term;
    this.isSynchronized = true;
    this._state = { term, timeMs: WHOLE_TERM_MS, offsetMs: this._state.offsetMs + timeMs - this.timeAt(now) };
  }

  /** Whether this member is the source of the cluster time in `term`. */
  leads(term: Term): boolean {
    return this.ledTerm === term && this._state.term === term;
  }

  /** Adopts a reading from a leader's message, if it is newer than all previous readings. */
  reported(reading: ClockReading, now: number): void {
    if (this.adoptIfNewer(reading, now)) this.isSynchronized = true;
  }

  /**
   * Processes a reading from the committed log or the store. Even an old reading is a lower bound for the cluster time,
   * which may be too low after a restart if the wall clock was set back.
   */
  committed(reading: ClockReading, now: number): void {
    this.adoptIfNewer(reading, now);
    if (this.timeAt(now) < reading.timeMs) this._state = { ...this._state, offsetMs: reading.timeMs - now };
  }

  private adoptIfNewer({ term, timeMs }: ClockReading, now: number): boolean {
    const known = this._state;
    const isNewer = term > known.term || (term === known.term && timeMs > known.timeMs);
    if (isNewer) this._state = { term, timeMs, offsetMs: timeMs - now };
    return isNewer;
  }
}
