// The cluster's clock, on which keys with a TTL expire.
//
// Problem: a TTL must keep running through restarts and changes of the leader. But a deadline by one machine's wall
// clock would end a key early on a machine whose clock is ahead.
//
// Idea: members never compare their clocks. The leader counts the cluster's time, and writes it into every entry that
// sets or checks a deadline. Any other member takes the leader's newest reading, and adds what its own clock has
// measured since that arrived. A reading is old when it arrives, so a member's time may lag, but is never ahead.
//
//   member 1 leads, and its time is 500 s     it appends a put with a TTL of 60 s: the deadline is 560 s
//   member 2 applies the put 0.01 s later     its time is now 500 s, and that of member 1 is 500.01 s
//   all stop for 40 s, by their own clocks
//   member 2 leads, and its time is 540 s     the key expires 20 s later: 0.01 s late
//
// A newer reading also replaces a time that is further on. If the leader of term 6 lags, its deadlines are early by the
// time of term 5. For the same reason, a leader gives no reading before it has applied all entries of earlier terms.
import type { Term } from "../../../raft/index.ts";

/** The cluster's time, as the leader of a term has read it. Times never decrease in the committed log. */
export interface ClockReading {
  readonly term: Term;
  readonly timeMs: number;
}

/** A member's clock. No reading up to its `term` and `timeMs` can correct it. */
export interface ClockState extends ClockReading {
  /** The cluster's time minus the member's monotonic clock. */
  readonly offsetMs: number;
}

/** All readings of a leader's term are its own. */
const WHOLE_TERM_MS = Number.MAX_SAFE_INTEGER;

export class ClusterClock {
  private _state: ClockState;
  /** The last term in which this process has given the time. */
  private ledTerm: Term | undefined;

  /** `saved`: the state before a restart, with the downtime added. */
  constructor(saved: ClockState | undefined, now: number) {
    this._state = saved ?? { term: 0, timeMs: 0, offsetMs: -now };
    this.committed({ term: 0, timeMs: 0 }, now);
  }

  /** A new object after each change. */
  get state(): ClockState {
    return this._state;
  }

  /** The cluster's time, in whole ms. */
  timeAt(now: number): number {
    return Math.floor(now + this._state.offsetMs);
  }

  /** This member leads, and has applied all entries of earlier terms. */
  lead(term: Term): void {
    this.ledTerm = term;
    this._state = { term, timeMs: WHOLE_TERM_MS, offsetMs: this._state.offsetMs };
  }

  /** Whether this member gives the time in this term. */
  leads(term: Term): boolean {
    return this.ledTerm === term && this._state.term === term;
  }

  /** A leader's message has this reading. */
  reported({ term, timeMs }: ClockReading, now: number): void {
    const known = this._state;
    const isNewer = term > known.term || (term === known.term && timeMs > known.timeMs);
    if (isNewer) this._state = { term, timeMs, offsetMs: timeMs - now };
  }

  /** The log or the store has this reading. Even an old one is a lower bound: a wall clock may have been set back. */
  committed(reading: ClockReading, now: number): void {
    this.reported(reading, now);
    if (this.timeAt(now) < reading.timeMs) this._state = { ...this._state, offsetMs: reading.timeMs - now };
  }
}
