// Lookahead: backtracks when a remaining operation needs a state that no remaining operation can produce in time.
//
// Example: write(1) has taken effect, and a much later read returns 1. If the search now places write(2), and no other
// write(1) is called before that read returns, the path is hopeless. The search backtracks at once, instead of failing
// only when it reaches the read.

import type { Machine, StateFacts } from "../model.ts";
import { END, type EntryList } from "./entry-list.ts";

/**
 * For each fact, tracks the unplaced operations that need it (in return order) and that can produce it (in call order).
 * A fact is a whole state or an independent component of one. The needs of operations that return after `end` are
 * ignored. Operations must be restored in the reverse order of their removal.
 */
export class Demand {
  readonly #entries: EntryList;
  readonly #facts: StateFacts;
  readonly #consumers: Chains;
  readonly #producers: Chains;
  readonly #isAbsorbed: (operation: number) => boolean;

  /** `isAbsorbed` says whether an operation already has a linearization point, in which case its needs are ignored. */
  constructor(
    entries: EntryList,
    {
      machine,
      end,
      isAbsorbed,
    }: { readonly machine: Machine; readonly end: number; readonly isAbsorbed: (operation: number) => boolean },
  ) {
    this.#entries = entries;
    this.#isAbsorbed = isAbsorbed;
    this.#facts = machine.facts ?? statesAsFacts(machine);
    const { closedCount, event, historyIndex } = entries;
    const needed = Array.from(historyIndex, (index, operation) => {
      const isNeeded = operation < closedCount && entries.returnOf(operation) <= end;
      return isNeeded ? this.#facts.needs(index) : [];
    });
    const produced = Array.from(historyIndex, (index) => this.#facts.makes(index));
    const byReturn = event.filter((found) => found < 0).map((found) => ~found);
    this.#consumers = new Chains(needed, byReturn);
    this.#producers = new Chains(produced, inCallOrder(entries));
  }

  /** Notes that an operation has taken effect. */
  remove(operation: number): void {
    this.#consumers.remove(operation);
    this.#producers.remove(operation);
  }

  /** Undoes the most recent `remove`. */
  restore(operation: number): void {
    this.#producers.restore(operation);
    this.#consumers.restore(operation);
  }

  /**
   * Whether an operation needs a fact that `state` has and `nextState` lacks, and no operation can restore it before
   * that one returns.
   */
  isHopelessWithout(state: number, nextState: number): boolean {
    return this.#facts.lost(state, nextState).some((fact) => this.#isUnsatisfiable(fact));
  }

  /** Whether, starting from `state`, an operation needs a fact that no operation can establish in time. */
  isHopelessFrom(state: number): boolean {
    const held = new Set(this.#facts.of(state));
    return this.#consumers.facts().some((needed) => !held.has(needed) && this.#isUnsatisfiable(needed));
  }

  #isUnsatisfiable(fact: number): boolean {
    const consumer = this.#consumers.first(fact, this.#isAbsorbed);
    if (consumer === END) return false;
    const producer = this.#producers.first(fact);
    return producer === END || this.#entries.callPositionOf(producer) > this.#entries.returnPositionOf(consumer);
  }
}

/** Treats each state as a single fact, for machines that do not define `facts`. */
function statesAsFacts(machine: Machine): StateFacts {
  const toFacts = (state: number | undefined): readonly number[] =>
    state === undefined || state === END ? [] : [state];
  return {
    of: toFacts,
    lost: toFacts,
    needs: (operation) => toFacts(machine.needs?.(operation)),
    makes: (operation) => toFacts(machine.makes?.(operation)),
  };
}

/** Merges the closed and the open operations, which are each sorted by call time, into one sorted list. */
export function inCallOrder(entries: EntryList): Int32Array {
  const { closedCount, operationCount } = entries;
  const order = new Int32Array(operationCount);
  let [closed, open] = [0, closedCount];
  for (let index = 0; index < operationCount; index++) {
    const isOpenNext =
      closed === closedCount ||
      (open < operationCount && entries.callPositionOf(open) < entries.callPositionOf(closed));
    order[index] = isOpenNext ? open++ : closed++;
  }
  return order;
}

/** Doubly linked chains of operations, one for each fact; an operation is in the chains of all its facts. */
export class Chains {
  /** The index of each operation's first link, followed by the total number of links. */
  readonly #offsets: Int32Array;
  /** By link: its fact, its operation, and its neighbours in the chain. */
  readonly #fact: Int32Array;
  readonly #operation: Int32Array;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #heads = new Map<number, number>();

  constructor(factsOf: readonly (readonly number[])[], order: Int32Array) {
    this.#offsets = new Int32Array(factsOf.length + 1);
    factsOf.forEach((facts, operation) => {
      this.#offsets[operation + 1] = (this.#offsets[operation] ?? 0) + facts.length;
    });
    this.#fact = Int32Array.from(factsOf.flat());
    this.#operation = Int32Array.from(factsOf.flatMap((facts, operation) => facts.map(() => operation)));
    this.#next = new Int32Array(this.#fact.length).fill(END);
    this.#previous = new Int32Array(this.#fact.length).fill(END);
    const tails = new Map<number, number>();
    for (const operation of order) {
      for (let link = this.#offsets[operation] ?? 0; link < (this.#offsets[operation + 1] ?? 0); link++) {
        const fact = this.#fact[link] ?? END;
        const last = tails.get(fact);
        if (last === undefined) this.#heads.set(fact, link);
        else this.#next[last] = link;
        this.#previous[link] = last ?? END;
        tails.set(fact, link);
      }
    }
  }

  /** Returns the first operation in a fact's chain, skipping operations for which `shouldSkip` returns true. */
  first(fact: number, shouldSkip?: (operation: number) => boolean): number {
    for (let link = this.#heads.get(fact) ?? END; link !== END; link = this.#next[link] ?? END) {
      const operation = this.#operation[link] ?? END;
      if (shouldSkip?.(operation) !== true) return operation;
    }
    return END;
  }

  facts(): readonly number[] {
    return [...this.#heads.keys()];
  }

  remove(operation: number): void {
    const end = this.#offsets[operation + 1] ?? 0;
    for (let link = this.#offsets[operation] ?? 0; link < end; link++) {
      const [next, previous] = [this.#next[link] ?? END, this.#previous[link] ?? END];
      if (previous === END) this.#heads.set(this.#fact[link] ?? END, next);
      else this.#next[previous] = next;
      if (next !== END) this.#previous[next] = previous;
    }
  }

  restore(operation: number): void {
    const begin = this.#offsets[operation] ?? 0;
    for (let link = (this.#offsets[operation + 1] ?? 0) - 1; link >= begin; link--) {
      const [next, previous] = [this.#next[link] ?? END, this.#previous[link] ?? END];
      if (previous === END) this.#heads.set(this.#fact[link] ?? END, link);
      else this.#next[previous] = link;
      if (next !== END) this.#previous[next] = link;
    }
  }
}
