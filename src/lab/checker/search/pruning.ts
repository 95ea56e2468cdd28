// The pruning rules: they skip an operation as the next choice if another order does at least as well.

import { ILLEGAL } from "../model.ts";
import { END } from "./entry-list.ts";
import type { Position } from "./position.ts";

/** A point at which the search must choose. */
export interface ChoicePoint {
  /** The entry of the return that blocks: one of the operations called before it takes effect next. */
  readonly blocking: number;
  /** The state before the operation that was placed last. */
  readonly stateBefore: number;
  /** The number of absorbed operations before the last operation was placed. */
  readonly absorbedBefore: number;
}

/** Decides which candidate operations the search can skip at its current position. */
export class Pruning {
  readonly #position: Position;
  /** The earlier operation of unknown outcome with the same effect, by row; END where there is none. */
  readonly #earlierEquivalent: Int32Array;
  /** The number of open operations whose effect depends on the state. Each may depend on any other operation. */
  readonly #openDependents: number;

  readonly #deadState: number;

  constructor(position: Position) {
    this.#deadState = position.machine.deadState ?? ILLEGAL;
    const { effect, isBlind, entries } = position;
    this.#position = position;
    this.#earlierEquivalent = earlierEquivalents(effect.subarray(entries.closedCount));
    this.#openDependents = isBlind.subarray(entries.closedCount).reduce((count, blind) => count + 1 - blind, 0);
  }

  /**
   * Whether the order of the pending operations matters. In a commutative machine it does only if one of them is a
   * read.
   */
  hasChoice(blocking: number): boolean {
    const { machine, entries, isRead } = this.#position;
    if (machine.isCommutative !== true) return true;
    const { event } = entries;
    for (let entry = entries.first(); entry !== blocking; entry = entries.after(entry)) {
      if (isRead[event[entry] ?? 0] === 1) return true;
    }
    return isRead[~(event[blocking] ?? 0)] === 1;
  }

  /** Whether to try a completed operation next, although it returns after the blocking return. */
  isWorthTrying(operation: number, point: ChoicePoint): boolean {
    const { state, isBlind } = this.#position;
    const after = this.#position.step(operation);
    if (after === state) return this.#wouldOverwrite(operation);
    if (after === ILLEGAL || after === this.#deadState || this.isDominated(operation, after, point)) return false;
    if (isBlind[operation] !== 1) return true;
    return (
      !this.#hasEarlierEquivalent(operation, point.blocking) &&
      this.#mayHelp({ operation, after, blocking: point.blocking })
    );
  }

  /** Whether to try an operation with an unknown outcome next. `row` is its index among the open operations. */
  isWorthTryingOpen(row: number, point: ChoicePoint): boolean {
    const { state, isBlind, isRead, entries, seen } = this.#position;
    const operation = entries.closedCount + row;
    const equivalent = this.#earlierEquivalent[row] ?? END;
    if (isRead[operation] === 1 || (equivalent !== END && !seen.hasOpen(equivalent))) return false;
    const after = this.#position.step(operation);
    // An operation that leaves the state unchanged is useful only if it absorbs another operation.
    if (after === state) return this.#wouldOverwrite(operation);
    if (after === ILLEGAL || after === this.#deadState || this.isDominated(operation, after, point)) return false;
    if (isBlind[operation] === 1 && this.#hasEarlierEquivalent(operation, point.blocking)) return false;
    return this.#mayHelp({ operation, after, blocking: point.blocking });
  }

  /**
   * Whether the last placed operation has an unknown outcome and is redundant, because `operation` reaches the same
   * state without it. The search also tries the order without it, which keeps more options open, so the current order
   * can be skipped. This does not apply if the last operation absorbed others.
   */
  isDominated(operation: number, after: number, { stateBefore, absorbedBefore }: ChoicePoint): boolean {
    const { order, entries } = this.#position;
    if (order.last < entries.closedCount || order.absorbedCount > absorbedBefore) return false;
    return this.#position.stepFrom(stateBefore, operation) === after;
  }

  /**
   * Whether another pending blind write has the same effect and an earlier return. The search should place that write
   * first: doing so absorbs `operation`, which returns later and therefore stays available for longer.
   */
  #hasEarlierEquivalent(operation: number, blocking: number): boolean {
    const { entries, effect, isBlind } = this.#position;
    const { event } = entries;
    const wanted = effect[operation];
    const end = entries.returnOf(operation);
    for (let entry = entries.first(); entry !== blocking; entry = entries.after(entry)) {
      const other = event[entry] ?? 0;
      if (effect[other] !== wanted || isBlind[other] !== 1) continue;
      if (other !== operation && entries.returnOf(other) < end) return true;
    }
    return false;
  }

  /** Whether any operation that can take effect next would make use of `operation` taking effect now. */
  #mayHelp({ operation, after, blocking }: { operation: number; after: number; blocking: number }): boolean {
    const position = this.#position;
    const { entries, isBlind } = position;
    const isOpenDependent = operation >= entries.closedCount && isBlind[operation] !== 1;
    if (this.#openDependents > Number(isOpenDependent)) return true;
    const { event } = entries;
    for (let entry = entries.first(); ; entry = entries.after(entry)) {
      const isLast = entry === blocking;
      const next = isLast ? ~(event[entry] ?? 0) : (event[entry] ?? 0);
      if (next !== operation && isBlind[next] !== 1) {
        const nextState = position.stepFrom(after, next);
        if (nextState !== ILLEGAL && nextState !== this.#deadState) return true;
      }
      if (isLast) return false;
    }
  }

  /** Whether an operation that leaves the state as it is would absorb another one by taking effect now. */
  #wouldOverwrite(operation: number): boolean {
    const { entries, isBlind, isAlwaysPossible, order } = this.#position;
    if (isBlind[operation] !== 1) return false;
    const { event } = entries;
    for (let entry = entries.first(); entry !== END; entry = entries.after(entry)) {
      const other = event[entry] ?? 0;
      // Stop at the blocking return. Its own operation can be overwritten now, but operations called later cannot.
      const last = other < 0;
      const overwritten = last ? ~other : other;
      const isOther = overwritten !== operation && isAlwaysPossible[overwritten] === 1;
      if (isOther && !order.isAbsorbed(overwritten)) return true;
      if (last) return false;
    }
    return false;
  }
}

function earlierEquivalents(effects: Int32Array): Int32Array {
  const latest = new Map<number, number>();
  return effects.map((effect, row) => {
    const equivalent = latest.get(effect) ?? END;
    latest.set(effect, row);
    return equivalent;
  });
}
