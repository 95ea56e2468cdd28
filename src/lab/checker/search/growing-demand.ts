// Lookahead for values that grow by appends; the counterpart of demand.ts. A text that is yet to be read must start
// with the cell's current value, or with one that is yet to be written. If a read returns "ab", appending "b" to the
// empty text is hopeless.

import type { Machine, StateGrowth } from "../model.ts";
import { Chains, inCallOrder } from "./demand.ts";
import { END, type EntryList } from "./entry-list.ts";

/** The number of entries that are examined after each choice. */
const LOOKAHEAD_ENTRIES = 64;

/** Tracks the states that unplaced operations need. Operations that return after `end` are ignored. */
export class GrowingDemand {
  readonly #entries: EntryList;
  readonly #growth: StateGrowth;
  /** The state that each operation needs; END for none. */
  readonly #needed: Int32Array;
  /** For each state, the unplaced operations that write it directly. */
  readonly #producers: Chains;

  constructor(
    entries: EntryList,
    { machine, growth, end }: { readonly machine: Machine; readonly growth: StateGrowth; readonly end: number },
  ) {
    this.#entries = entries;
    this.#growth = growth;
    this.#needed = Int32Array.from(entries.historyIndex, (index, operation) => {
      const isNeeded = operation < entries.closedCount && entries.returnOf(operation) <= end;
      return isNeeded ? (machine.needs?.(index) ?? END) : END;
    });
    const produced = Array.from(entries.historyIndex, (index) => {
      const state = machine.makes?.(index) ?? END;
      return state === END ? [] : [state];
    });
    this.#producers = new Chains(produced, inCallOrder(entries));
  }

  /** Notes that an operation has taken effect. */
  remove(operation: number): void {
    this.#producers.remove(operation);
  }

  /** Undoes the most recent `remove`. */
  restore(operation: number): void {
    this.#producers.restore(operation);
  }

  /** Whether one of the next operations needs a value that is unreachable from `state`. */
  isHopeless(state: number): boolean {
    const { event } = this.#entries;
    let entry = this.#entries.first();
    for (
      let examined = 0;
      entry !== END && examined < LOOKAHEAD_ENTRIES;
      examined++, entry = this.#entries.after(entry)
    ) {
      const operation = event[entry] ?? 0;
      const needed = operation < 0 ? END : (this.#needed[operation] ?? END);
      if (needed === END) continue;
      if (!this.#growth.into(state, needed) && !this.#canBeRewritten(operation, needed)) return true;
    }
    return false;
  }

  /** Whether some operation can still write a state that grows into `needed`, before `operation` returns. */
  #canBeRewritten(operation: number, needed: number): boolean {
    const end = this.#entries.returnPositionOf(operation);
    return this.#growth.beginningsOf(needed).some((prefix) => {
      const producer = this.#producers.first(prefix);
      return producer !== END && this.#entries.callPositionOf(producer) < end;
    });
  }
}
