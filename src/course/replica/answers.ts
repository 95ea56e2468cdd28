// Tracks which puts have been answered, that is, acknowledged to their client. The course's simulator counts a second
// response as an error. If the response is missing, it counts later gets of that value as wrong. So when a leader dies,
// its successor has to know which puts were answered.
//
// The leader answers a put when it has applied it, and notifies one follower. Say A answers put 7, notifies B, and
// crashes; C is elected. In the new term every replica reports what it knows: B reports put 7, so C does not answer it
// again. If B is cut off, C can't know whether put 7 was answered. The put is "in doubt" until B is back; meanwhile
// only requests for its key wait.
import type { CourseAddress } from "../protocol.ts";
import type { Command } from "./store.ts";

/** A committed put and its place in the log. */
export interface AppliedCommand {
  readonly index: number;
  readonly term: number;
  readonly command: Command;
}

/** Every put up to the log index `through` has been answered, except perhaps those at the indexes in `doubtful`. */
export interface Answered {
  readonly through: number;
  readonly doubtful: readonly number[];
}

/** The part of every message between replicas that reports the sender's record, and its term. */
export interface AnsweredReport extends Answered {
  readonly term: number;
}

/** One replica's knowledge of answered puts. A put is "open" if it is applied, but not known to be answered. */
export class Answers {
  readonly #others: readonly CourseAddress[];
  /** How long after the start of a term the leader waits for missing reports before it answers puts in doubt. */
  readonly #doubtMs: number;
  #answered: Answered;
  #confirmed: Answered;
  /** Applied puts that are not known to be answered, in log order. */
  #open: AppliedCommand[] = [];
  #term = 0;
  #termBeganAt = 0;
  /** The replicas that have reported what they know since the current term began. */
  readonly #reporters = new Set<CourseAddress>();
  #leader: CourseAddress | undefined;
  /**
   * The last leader before the current term. It has probably crashed, so the new leader does not wait for its report.
   */
  #predecessor: CourseAddress | undefined;

  /** `answered` is the record that was persisted before a restart, if any. */
  constructor({
    others,
    doubtMs,
    answered = { through: 0, doubtful: [] },
  }: {
    others: readonly CourseAddress[];
    doubtMs: number;
    answered?: Answered | undefined;
  }) {
    this.#others = others;
    this.#doubtMs = doubtMs;
    this.#answered = answered;
    this.#confirmed = answered;
  }

  /** The current record. */
  get answered(): Answered {
    return this.#answered;
  }

  /**
   * The part of the record that other replicas or `confirmSent` have confirmed. Only this part may be persisted. A leader
   * marks a put as answered before the response has left its process. If it crashed in between and remembered the mark,
   * the put would never be answered. It is a new object after each change.
   */
  get confirmed(): Answered {
    return this.#confirmed;
  }

  /** Adds an earlier record to `confirmed`, because its responses have left this process. */
  confirmSent(sent: Answered): void {
    this.#confirmed = merge(this.#confirmed, sent);
  }

  /** Whether an applied put may be unanswered. */
  get hasOpen(): boolean {
    return this.#open.length > 0;
  }

  /** Whether a put of this key is open. A get must not return its value before the put is answered. */
  isOpen(key: string): boolean {
    return this.#open.some(({ command }) => command.key === key);
  }

  /** Updates the replica's term and leader. In a new term, all replicas must report again. */
  follow({ term, leader }: { readonly term: number; readonly leader: CourseAddress | undefined }, now: number): void {
    if (term !== this.#term) {
      this.#term = term;
      this.#termBeganAt = now;
      this.#reporters.clear();
      this.#predecessor = this.#leader;
    }
    if (leader !== undefined) this.#leader = leader;
  }

  /** Merges another replica's record into this one. */
  hear(from: CourseAddress, report: AnsweredReport): void {
    if (report.term === this.#term) this.#reporters.add(from);
    this.#answered = merge(this.#answered, report);
    this.#confirmed = merge(this.#confirmed, report);
    this.#open = this.#open.filter(({ index }) => !covers(this.#answered, index));
  }

  /** Records an applied put as open, unless it is already known to be answered. */
  applied(put: AppliedCommand): void {
    if (!covers(this.#answered, put.index)) this.#open.push(put);
  }

  /**
   * Returns the puts up to index `through` that the leader must answer now, in log order, and marks them as answered.
   * The leader must have applied that index. Puts of earlier terms stay open until all replicas have reported, or
   * `doubtMs` has passed. Newer puts of the same keys wait too, because a client assumes that the put answered last
   * holds the latest value.
   */
  takeDue(through: number, now: number): Command[] {
    const inDoubt = !this.#haveAllReported() && now - this.#termBeganAt < this.#doubtMs;
    const heldKeys = new Set(
      this.#open.filter(({ term }) => inDoubt && term < this.#term).map(({ command }) => command.key),
    );
    const isDue = ({ index, command }: AppliedCommand) => index <= through && !heldKeys.has(command.key);
    const due = this.#open.filter(isDue).map(({ command }) => command);
    this.#open = this.#open.filter((put) => !isDue(put));
    const doubtful = this.#open.map(({ index }) => index).filter((index) => index <= through);
    this.#answered = merge(this.#answered, { through, doubtful });
    return due;
  }

  #haveAllReported(): boolean {
    return this.#others.every((id) => id === this.#predecessor || this.#reporters.has(id));
  }
}

function covers({ through, doubtful }: Answered, index: number): boolean {
  return index <= through && !doubtful.includes(index);
}

/** The union of two records: a put is answered if either one has it. Returns `one` itself if `other` adds nothing. */
function merge(one: Answered, other: Answered): Answered {
  const isOpen = (index: number) => !covers(one, index) && !covers(other, index);
  const doubtful = [...new Set([...one.doubtful, ...other.doubtful])].filter(isOpen);
  // Unless `other` reaches further, it can only remove indexes from `one.doubtful`, so comparing lengths is enough.
  const addsNothing = other.through <= one.through && doubtful.length === one.doubtful.length;
  if (addsNothing) return one;
  return { through: Math.max(one.through, other.through), doubtful };
}
