// The requests that this replica has proposed as a leader and whose outcome is still unknown.
import type { Entry } from "../../raft/index.ts";
import type { RequestDatagram } from "../protocol.ts";

/** A request, and the place in the log at which it was proposed. */
export interface Proposal {
  readonly index: number;
  readonly term: number;
  readonly request: RequestDatagram;
}

export class Proposals {
  #pending: Proposal[] = [];

  add(proposal: Proposal): void {
    this.#pending.push(proposal);
  }

  /**
   * Removes the proposals whose outcome a committed entry decides, and returns those that can never commit. These have
   * the same index and another term, or a later index and an older term, because terms never decrease in a log.
   */
  settle({ index, term }: Entry): Proposal[] {
    const isOverwritten = (proposal: Proposal) => {
      if (proposal.index === index) return proposal.term !== term;
      return proposal.index > index && proposal.term < term;
    };
    const overwritten = this.#pending.filter(isOverwritten);
    this.#pending = this.#pending.filter((proposal) => proposal.index !== index && !isOverwritten(proposal));
    return overwritten;
  }
}
