// A columnar index of operation times. A long run has thousands of operations, and every frame must find the visible
// ones.
import type { Recording, TracedOperation } from "../../../src/lab/explain/index.ts";
import type { TimeRange } from "../../shared/timeline/time-scale.ts";
import { countBefore } from "./message-index.ts";

/** Each column has one element per operation of `recording.operations.all`, in order of invocation. */
export interface OperationTimes {
  readonly invokedAt: Float64Array;
  /** Infinity for an operation without a return. */
  readonly returnedAt: Float64Array;
  /** 1 where the outcome is known. */
  readonly isKnown: Uint8Array;
}

export class OperationIndex {
  readonly #recording: Recording;
  #times: OperationTimes = { invokedAt: new Float64Array(), returnedAt: new Float64Array(), isKnown: new Uint8Array() };
  #sortedReturns = new Float64Array();
  #eventCount = -1;

  constructor(recording: Recording) {
    this.#recording = recording;
  }

  get times(): OperationTimes {
    if (this.#eventCount !== this.#recording.eventCount) {
      this.#eventCount = this.#recording.eventCount;
      const { all } = this.#recording.operations;
      this.#times = {
        invokedAt: Float64Array.from(all, ({ invoked }) => invoked.at),
        returnedAt: Float64Array.from(all, ({ returned }) => returned?.at ?? Number.POSITIVE_INFINITY),
        isKnown: Uint8Array.from(all, ({ returned }) =>
          returned === undefined || returned.outcome === "unknown" ? 0 : 1,
        ),
      };
      this.#sortedReturns = this.#times.returnedAt.toSorted();
    }
    return this.#times;
  }

  /** How many operations overlap a range. */
  count({ from, to }: TimeRange): number {
    return countBefore(this.times.invokedAt, to) - countBefore(this.#sortedReturns, from);
  }

  /** The operations that overlap a range. */
  operationsIn({ from, to }: TimeRange): readonly TracedOperation[] {
    const { invokedAt, returnedAt } = this.times;
    return this.#recording.operations.all
      .slice(0, countBefore(invokedAt, to))
      .filter((_, index) => (returnedAt[index] ?? 0) >= from);
  }
}
