// Tracks which commands of the log have been answered. The course's simulator counts a second response as an error. If
// the response to a put is missing, it counts later gets of that value as wrong. So when a leader dies, its successor
// has to know which commands were answered.
//
// The leader answers a put when it has applied it, and notifies one follower. Say A answers put 7, notifies B, and
// crashes; C is elected. In the new term every replica reports what it knows: B reports put 7, so C does not answer it
// again. If B is cut off, C can't know whether put 7 was answered. The put is "in doubt" until B is back; meanwhile
// only requests for its key wait. A get in the log is treated in the same way.
import type { CourseAddress } from "../protocol.ts";
import type { Command } from "./store.ts";

/** A committed command and its place in the log. */
export interface AppliedCommand {
  readonly index: number;
  readonly term: number;
  readonly command: Command;
  /** The result of a get: the key's value at this place in the log. Undefined for a put. */
  readonly result: string | undefined;
}

/** Every command up to the log index `through` has been answered, except perhaps those at the indexes in `doubtful`. */
export interface Answered {
  readonly through: number;
  readonly doubtful: readonly number[];
}

/** The part of every message between replicas that reports the sender's record, and its term. */
export interface AnsweredReport extends Answered {
  readonly term: number;
}

/** One replica's knowledge of answered commands. A command is "open" if it is applied, but not known to be answered. */
export class Answers {
  readonly #others: readonly CourseAddress[];
  /** How long after the start of a term the leader waits for missing reports before it answers those in doubt. */
  readonly #doubtMs: number;
  #answered: Answered;
  #confirmed: Answered;
  /** Applied commands that are not known to be answered, in log order. */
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
   * marks a command as answered before the response has left its process. If it crashed in between and remembered the mark,
   * the command would never be answered. It is a new object after each change.
   */
  get confirmed(): Answered {
    return this.#confirmed;
  }

  /** Adds an earlier record to `confirmed`, because its responses have left this process. */
  confirmSent(sent: Answered): void {
    this.#confirmed = merge(this.#confirmed, sent);
  }

  /** Whether an applied command may be unanswered. */
  get hasOpen(): boolean {
    return this.#open.length > 0;
  }

  /** Whether a put of this key is open. A get must not return its value before the put is answered. */
  hasOpenPut(key: string): boolean {
    return this.#open.some(({ command }) => command.key === key && command.value !== undefined);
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

  /** Records an applied command as open, unless it is already known to be answered. */
  applied(command: AppliedCommand): void {
    if (!covers(this.#answered, command.index)) this.#open.push(command);
  }

  /**
   * Returns the commands up to index `through` that the leader must answer now, in log order, and marks them as
   * answered. The leader must have applied that index. Commands of earlier terms stay open until all replicas have
   * reported, or `doubtMs` has passed. Newer commands for the same keys wait too, because a client assumes that the put
   * answered last holds the latest value.
   */
  takeDue(through: number, now: number): AppliedCommand[] {
    const inDoubt = this.isInDoubt(now);
    const heldKeys = new Set(
      this.#open.filter(({ term }) => inDoubt && term < this.#term).map(({ command }) => command.key),
    );
    const isDue = ({ index, command }: AppliedCommand) => index <= through && !heldKeys.has(command.key);
    const due = this.#open.filter(isDue);
    this.#open = this.#open.filter((open) => !isDue(open));
    const doubtful = this.#open.map(({ index }) => index).filter((index) => index <= through);
    this.#answered = merge(this.#answered, { through, doubtful });
    return due;
  }

  /** Whether the leader still waits for reports on the commands of earlier terms. */
  isInDoubt(now: number): boolean {
    return !this.#haveAllReported() && now - this.#termBeganAt < this.#doubtMs;
  }

  #haveAllReported(): boolean {
    return this.#others.every((id) => id === this.#predecessor || this.#reporters.has(id));
  }
}

function covers({ through, doubtful }: Answered, index: number): boolean {
  return index <= through && !doubtful.includes(index);
}

/** The union of two records: a command is answered if either one has it. Returns `one` itself if `other` adds nothing. */
function merge(one: Answered, other: Answered): Answered {
  const isOpen = (index: number) => !covers(one, index) && !covers(other, index);
  const doubtful = [...new Set([...one.doubtful, ...other.doubtful])].filter(isOpen);
  // Unless `other` reaches further, it can only remove indexes from `one.doubtful`, so comparing lengths is enough.
  const addsNothing = other.through <= one.through && doubtful.length === one.doubtful.length;
  if (addsNothing) return one;
  return { through: Math.max(one.through, other.through), doubtful };
}
