// The current position of a search: the operations that have taken effect, their order, and the resulting state, with
// undo.

import type { Timeline } from "../history.ts";
import type { Machine, SearchedTimes } from "../model.ts";
import { ConfigurationSet } from "./configurations.ts";
import { Demand } from "./demand.ts";
import { END, EntryList } from "./entry-list.ts";
import { GrowingDemand } from "./growing-demand.ts";
import { OrderStack } from "./order-stack.ts";

/**
 * A pending operation is "absorbed" if it could have taken effect unobserved at some moment since its call: it would
 * have left the state unchanged, or a blind write took effect then and would have overwritten it.
 *
 * Example: write(1) and write(2) overlap, and the search places write(2). Then write(1) is absorbed, since it may have
 * come just before. It can still take effect visibly until it returns, if a read needs the 1. If it returns without
 * that, the earlier moment was its linearization point. So the search never has to try the order write(1), write(2)
 * separately.
 */
export class Position {
  readonly entries: EntryList;
  readonly machine: Machine;
  /** By operation, in the numbering of EntryList. */
  readonly isRead: Uint8Array;
  readonly isBlind: Uint8Array;
  readonly isAlwaysPossible: Uint8Array;
  /**
   * The `Machine.effectOf` value of each blind write and each operation with an unknown outcome; END for the others.
   */
  readonly effect: Int32Array;
  readonly order: OrderStack;
  readonly seen: ConfigurationSet;
  readonly #demand: Demand | GrowingDemand;
  readonly #isViable: ((state: number) => boolean) | undefined;
  state: number;
  /** Calls of the machine's step function. */
  steps = 0;

  /** `end` is the last entry to search. `bytesMax` limits the memory for visited configurations. */
  constructor(
    timeline: Timeline,
    { machine, end, bytesMax }: { readonly machine: Machine; readonly end: number; readonly bytesMax: number },
  ) {
    this.entries = new EntryList(timeline);
    this.machine = machine;
    const { closedCount, operationCount, historyIndex } = this.entries;
    const wordsMax = Math.floor(bytesMax / 8);
    this.seen = new ConfigurationSet({ closed: closedCount, open: operationCount - closedCount, wordsMax });
    this.isRead = Uint8Array.from(historyIndex, (operation) => Number(machine.isRead(operation)));
    this.isBlind = Uint8Array.from(historyIndex, (operation) => Number(machine.isBlind(operation)));
    this.isAlwaysPossible = Uint8Array.from(historyIndex, (operation) =>
      Number(machine.isAlwaysPossible?.(operation) ?? machine.isBlind(operation)),
    );
    this.effect = Int32Array.from(historyIndex, (index, operation) => {
      const isCompared = operation >= closedCount || this.isBlind[operation] === 1;
      return isCompared ? machine.effectOf(index) : END;
    });
    this.order = new OrderStack(operationCount);
    const { growth } = machine;
    this.#demand =
      growth === undefined
        ? new Demand(this.entries, { machine, end, isAbsorbed: (operation) => this.order.isAbsorbed(operation) })
        : new GrowingDemand(this.entries, { machine, growth, end });
    this.#isViable = machine.outlook?.(timesOf(this.entries, end));
    this.state = machine.initialState;
  }

  /** The state after an operation, if it took effect now. */
  step(operation: number): number {
    return this.stepFrom(this.state, operation);
  }

  /** The state after an operation that takes effect in `state`. */
  stepFrom(state: number, operation: number): number {
    this.steps += 1;
    return this.machine.step(state, this.entries.historyIndex[operation] ?? 0);
  }

  /** Whether, in the initial state, some operation needs a state that can't be produced in time. */
  isHopelessFromStart(): boolean {
    const demand = this.#demand;
    if (this.#isViable?.(this.state) === false) return true;
    return demand instanceof Demand ? demand.isHopelessFrom(this.state) : demand.isHopeless(this.state);
  }

  /**
   * Whether some operation can no longer succeed, now that `lostState` is no longer the state, or has one producer
   * fewer.
   */
  isHopelessWithout(lostState: number): boolean {
    const demand = this.#demand;
    if (this.#isViable?.(this.state) === false) return true;
    return demand instanceof Demand ? demand.isHopelessWithout(lostState, this.state) : demand.isHopeless(this.state);
  }

  /** Appends an operation to the order. The caller must update `state`. */
  place(operation: number): void {
    this.entries.remove(operation);
    this.#demand.remove(operation);
    if (operation >= this.entries.closedCount) this.seen.placeOpen(operation - this.entries.closedCount);
    else this.seen.placeClosed(operation);
    this.order.push(operation);
  }

  /** Places an absorbed operation at the point where it was absorbed. */
  placeAbsorbed(operation: number): void {
    this.entries.remove(operation);
    this.#demand.remove(operation);
    this.seen.placeClosed(operation);
    this.seen.unabsorb(operation);
    this.order.pushAbsorbed(operation);
  }

  /** Records that an operation could take effect now, unobserved. */
  absorb(operation: number, isOverwritten: boolean): void {
    this.order.absorb(operation, isOverwritten);
    this.seen.absorb(operation);
  }

  /** Absorbs the pending operations that the blind `operation` would have overwritten. */
  absorbOverwritten(operation: number): void {
    const { event } = this.entries;
    for (let entry = this.entries.first(); ; entry = this.entries.after(entry)) {
      const other = event[entry] ?? END;
      if (entry === END || other < 0) return;
      if (other === operation || this.isAlwaysPossible[other] !== 1 || this.order.isAbsorbed(other)) continue;
      this.absorb(other, true);
    }
  }

  /** Backtracks to the given numbers of placed and absorbed operations. */
  backtrack({ depth, absorbedCount, state }: { depth: number; absorbedCount: number; state: number }): void {
    while (this.order.depth > depth) this.#unplace(this.order.pop());
    while (this.order.absorbedCount > absorbedCount) this.seen.unabsorb(this.order.unabsorb());
    this.state = state;
  }

  #unplace(operation: number): void {
    this.#demand.restore(operation);
    this.entries.restore(operation);
    if (operation >= this.entries.closedCount) {
      this.seen.removeOpen(operation - this.entries.closedCount);
    } else {
      this.seen.removeClosed(operation);
      if (this.order.isAbsorbed(operation)) this.seen.absorb(operation);
    }
  }
}

/**
 * Returns each operation's call position and deadline, by history index, for a search that stops at the entry `end`.
 */
function timesOf(entries: EntryList, end: number): SearchedTimes {
  const called = new Float64Array(entries.operationCount);
  const due = new Float64Array(entries.operationCount).fill(Infinity);
  entries.historyIndex.forEach((index, operation) => {
    called[index] = entries.callPositionOf(operation);
    if (operation < entries.closedCount && entries.returnOf(operation) <= end) {
      due[index] = entries.returnPositionOf(operation);
    }
  });
  return { calledAt: (index) => called[index] ?? 0, dueAt: (index) => due[index] ?? Infinity };
}
