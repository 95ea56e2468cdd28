// The membership at each index. The last one in the log is in use (§6), and truncation restores the one before.
import { assert } from "../base/index.ts";
import type { LogIndex } from "./entry.ts";
import type { Membership } from "./membership.ts";

/** A membership, and the log index at which it takes effect. */
interface Step {
  readonly index: LogIndex;
  readonly membership: Membership;
}

/** The memberships in the log, oldest first. The first is the snapshot's, or the initial one at index 0. */
export class MembershipHistory {
  #steps: Step[];

  constructor(base: Step) {
    this.#steps = [base];
  }

  /** The membership in use: the latest in the log, whether or not it is committed (§6). */
  get current(): Membership {
    return this.#last.membership;
  }
  /** The index of the entry that holds the current membership. */
  get currentIndex(): LogIndex {
    return this.#last.index;
  }

  /** The membership that the entries up to `index` imply. */
  at(index: LogIndex): Membership {
    const step = this.#steps.findLast((candidate) => candidate.index <= index);
    assert(step !== undefined, "no membership from before the snapshot is requested");
    return step.membership;
  }

  append(step: Step): void {
    assert(step.index > this.currentIndex, "memberships follow the order of the log");
    this.#steps.push(step);
  }

  /** Discards the memberships from `index` on, after their entries were removed from the log (§6). */
  truncateFrom(index: LogIndex): void {
    while (this.#steps.length > 1 && this.currentIndex >= index) this.#steps.pop();
    assert(this.currentIndex < index, "the base membership is never truncated");
  }

  /** Handles a compaction up to `index`. The membership at that index becomes the base. */
  compactTo(index: LogIndex): void {
    const base = this.at(index);
    this.#steps = [{ index, membership: base }, ...this.#steps.filter((step) => step.index > index)];
  }

  toJSON(): unknown {
    return this.#steps;
  }

  get #last(): Step {
    const last = this.#steps.at(-1);
    assert(last !== undefined, "there is always a membership");
    return last;
  }
}
