// The puts that this replica has proposed as a leader and whose outcome is still unknown.
import type { RequestDatagram } from "../protocol.ts";
import type { RoundTrip } from "./round-trip.ts";

/** A put that takes this much longer than a round trip to commit has probably needed a retry (`resendTicks`). */
const slowMs = 25;
/** The weight of the newest put in the moving average. */
const sampleWeight = 1 / 8;

interface Proposal {
  readonly index: number;
  readonly term: number;
  /** When it was proposed, ms. */
  readonly at: number;
  readonly request: RequestDatagram;
}

export class ProposedPuts {
  readonly #roundTrip: RoundTrip;
  #open: Proposal[] = [];
  /** The fraction of recent puts that were slow, as an exponential moving average. */
  #slowShare = 0;

  constructor(roundTrip: RoundTrip) {
    this.#roundTrip = roundTrip;
  }

  /**
   * Whether more than a quarter of the recent puts were slow, which indicates lossy links. With 10 % message loss about
   * a third are slow, and without loss hardly any.
   */
  get areOftenSlow(): boolean {
    return this.#slowShare > 0.25;
  }

  add(proposal: Proposal): void {
    this.#open.push(proposal);
  }

  /**
   * Records that the entry at (index, term) is committed, and returns the puts that can therefore never commit. These
   * are puts at the same index with another term, and puts at a later index with an older term, because terms never
   * decrease in a log.
   */
  settle({ index, term }: { readonly index: number; readonly term: number }, now: number): RequestDatagram[] {
    const committed = this.#open.find((put) => put.index === index && put.term === term);
    if (committed !== undefined) {
      const sample = now - committed.at > this.#roundTrip.ms + slowMs ? 1 : 0;
      this.#slowShare += (sample - this.#slowShare) * sampleWeight;
    }
    const isLost = (put: Proposal) => {
      if (put.index === index) return put.term !== term;
      return put.index > index && put.term < term;
    };
    const lost = this.#open.filter(isLost);
    this.#open = this.#open.filter((put) => put.index !== index && !isLost(put));
    return lost.map(({ request }) => request);
  }
}
