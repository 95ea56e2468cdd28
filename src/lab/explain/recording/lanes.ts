// A replica's roles and terms over time.

import { countWhile } from "../../../base/index.ts";
import type { TraceRole } from "../../trace/index.ts";

/** A period in which a replica's role and term stayed the same. */
export interface LaneSpan {
  /** The event that began it. */
  readonly event: number;
  /** In ms; the last span of a lane ends at Infinity. */
  readonly from: number;
  readonly to: number;
  /** Undefined until the trace reports it. */
  readonly role: TraceRole | undefined;
  readonly term: number | undefined;
}

/** The spans of one replica. */
export class Lane {
  readonly #spans: LaneSpan[] = [];

  /** Contiguous spans in chronological order. */
  get spans(): readonly LaneSpan[] {
    return this.#spans;
  }

  /** The span that a time is in; undefined before the first. */
  at(ms: number): LaneSpan | undefined {
    return this.#spans[this.indexAt(ms)];
  }

  /** The index of the span that contains a time; -1 before the first. */
  indexAt(ms: number): number {
    return countWhile(this.#spans, ({ from }) => from <= ms) - 1;
  }

  /** Records the replica's role and term after an event. */
  set({ event, at, role, term }: Pick<LaneSpan, "event" | "role" | "term"> & { readonly at: number }): void {
    const last = this.#spans.at(-1);
    if (last !== undefined && last.role === role && last.term === term) return;
    if (last !== undefined) {
      const ended = { ...last, to: at };
      // Only the last of several changes at the same time is visible.
      if (last.from === at) this.#spans.pop();
      else this.#spans[this.#spans.length - 1] = ended;
    }
    this.#spans.push({ event, from: at, to: Number.POSITIVE_INFINITY, role, term });
  }
}
