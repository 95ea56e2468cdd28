// The puts that this replica has proposed as a leader and whose outcome is still unknown.
import type { Entry } from "../../raft/index.ts";
import type { RequestDatagram } from "../protocol.ts";

/** A put, and the place in the log at which it was proposed. */
export interface Proposal {
  readonly index: number;
  readonly term: number;
  /** When it was proposed, ms. */
  readonly at: number;
  readonly request: RequestDatagram;
}

export class Proposals {
  #pending: Proposal[] = [];

  add(proposal: Proposal): void {
    this.#pending.push(proposal);
  }

  /**
   * Removes and returns the puts whose outcome a committed entry decides: the put in that entry, and the puts that can
   * never commit. These are puts at the same index with another term, and puts at a later index with an older term,
   * because terms never decrease in a log.
   */
  settle({ index, term }: Entry): { committed: Proposal | undefined; overwritten: Proposal[] } {
    const isOverwritten = (put: Proposal) => {
      if (put.index === index) return put.term !== term;
      return put.index > index && put.term < term;
    };
    const committed = this.#pending.find((put) => put.index === index && put.term === term);
    const overwritten = this.#pending.filter(isOverwritten);
    this.#pending = this.#pending.filter((put) => put !== committed && !isOverwritten(put));
    return { committed, overwritten };
  }
}
