// What the future asks of values that grow: a text that somebody is yet to read has to begin with what the cell holds, or with something
// that is yet to be written. The counterpart of demand.ts for machines whose states are built upon.

import type { Machine, StateGrowth } from "../model.ts";
import { byCall, Chains } from "./demand.ts";
import { END, type EntryList } from "./entry-list.ts";

/** How many of the next operations are asked after each choice for what they need. */
const ASKED = 64;

/** Knows which operations have taken effect, and what the others need. Operations that return after `end` need nothing. */
export class GrowingDemand {
  readonly #entries: EntryList;
  readonly #growth: StateGrowth;
  /** The state that each operation needs; END for none. */
  readonly #needed: Int32Array;
  /** The operations that are yet to make a state, whatever was there before. */
  readonly #makes: Chains;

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
    const made = Array.from(entries.historyIndex, (index) => {
      const state = machine.makes?.(index) ?? END;
      return state === END ? [] : [state];
    });
    this.#makes = new Chains(made, byCall(entries));
  }

  /** Notes that an operation has taken effect. */
  remove(operation: number): void {
    this.#makes.remove(operation);
  }

  /** Takes back the note. */
  restore(operation: number): void {
    this.#makes.restore(operation);
  }

  /** Whether one of the next operations needs what can no longer come about once the cell is in `state`. */
  isHopeless(state: number): boolean {
    const { event } = this.#entries;
    let entry = this.#entries.first();
    for (let asked = 0; entry !== END && asked < ASKED; asked++, entry = this.#entries.after(entry)) {
      const operation = event[entry] ?? 0;
      const needed = operation < 0 ? END : (this.#needed[operation] ?? END);
      if (needed === END) continue;
      if (!this.#growth.into(state, needed) && !this.#canBeRewritten(operation, needed)) return true;
    }
    return false;
  }

  /** Whether somebody can still make a state that grows into `needed`, before the operation that needs it returns. */
  #canBeRewritten(operation: number, needed: number): boolean {
    const end = this.#entries.returnPositionOf(operation);
    return this.#growth.beginningsOf(needed).some((beginning) => {
      const maker = this.#makes.first(beginning);
      return maker !== END && this.#entries.callPositionOf(maker) < end;
    });
  }
}
