// The network partitions of a run.
import type { CutLink, PartitionEvent, TraceNodeId } from "../../trace/index.ts";

/** A period with one fixed partition. */
export interface PartitionSpan {
  /** The partition event. */
  readonly event: number;
  /** In ms. `to` is Infinity if the partition never healed. */
  readonly from: number;
  readonly to: number;
  readonly groups: readonly (readonly TraceNodeId[])[];
  readonly oneWay: readonly CutLink[];
}

export class PartitionSpans {
  readonly #spans: PartitionSpan[] = [];

  /** In order of time; they don't overlap. */
  get all(): readonly PartitionSpan[] {
    return this.#spans;
  }

  at(ms: number): PartitionSpan | undefined {
    return this.#spans.findLast(({ from, to }) => from <= ms && ms < to);
  }

  /**
   * Returns the partition with which a condition began, if the condition has held without interruption up to the
   * partition `last`. For example, a replica stays cut off while other links change.
   */
  firstOfSeries(last: PartitionSpan, holds: (span: PartitionSpan) => boolean): PartitionSpan {
    let first = last;
    for (const span of this.#spans.slice(0, this.#spans.indexOf(last)).toReversed()) {
      if (span.to < first.from) break;
      if (holds(span)) first = span;
      else if (span.from < span.to) break;
    }
    return first;
  }

  cut({ at, groups, oneWay = [] }: PartitionEvent, event: number): void {
    this.heal(at);
    if (groups.length < 2 && oneWay.length === 0) return;
    this.#spans.push({ event, from: at, to: Number.POSITIVE_INFINITY, groups, oneWay });
  }

  heal(at: number): void {
    const last = this.#spans.at(-1);
    if (last?.to === Number.POSITIVE_INFINITY) this.#spans[this.#spans.length - 1] = { ...last, to: at };
  }
}
