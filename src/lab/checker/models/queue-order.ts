// Derives a candidate linearization for a queue in one pass, whereas a search would have to guess the order of
// overlapping enqueues long before a dequeue reveals it.
//
// Each move places one dequeue and the enqueue of its value, both as early as possible. A move is allowed if it passes
// the return of no remaining operation that has to follow it. Such a move never harms the others, which can be delayed
// until then. So if the values are distinct, no move has to be taken back. If values repeat, a move may pair the wrong
// copies, so some backtracking is allowed. Whenever no order is found here, the search decides.

import { Prng } from "../../../base/index.ts";
import type { PlaceOf } from "../model.ts";
import {
  type DrainPart,
  drainPartOf,
  EMPTY,
  type QueueInput,
  type QueueOperation,
  type QueueOutput,
  valueKeyOf,
} from "./queue-input.ts";

/** Returns a candidate order, which the caller must verify, or undefined if none was found. */
export function suggestedOrder(
  operations: readonly QueueOperation[],
  { isOrdered }: { readonly isOrdered: boolean },
): PlaceOf<QueueInput, QueueOutput> | undefined {
  const order = new Schedule(operations, isOrdered).complete();
  const positions = new Map(order?.map((operation, position) => [operation, position]));
  return order && ((operation) => positions.get(operation));
}

interface Move {
  readonly dequeue: QueueOperation;
  /** Undefined if the dequeue found the queue empty. */
  readonly enqueue: QueueOperation | undefined;
  /** The earliest time for the dequeue. */
  readonly at: number;
}

/** The remaining enqueues of one value in call order, and the number of remaining dequeues that must return it. */
interface Copies {
  readonly enqueues: QueueOperation[];
  wanted: number;
}

/** How many moves may be taken back for each operation of the history. */
const RETREATS_PER_OPERATION = 20;

const dueAt = (operation: QueueOperation | undefined): number => operation?.returned?.at ?? Infinity;

class Schedule {
  readonly #isOrdered: boolean;
  /** The placed operations with their times, in the order of the moves. */
  readonly #placed = new Map<QueueOperation, number>();
  readonly #copies = new Map<QueueOperation, Copies>();
  /** These lists are stacks, with the earliest return or call on top. */
  readonly #enqueuesByReturn: QueueOperation[];
  readonly #dequeuesByReturn: QueueOperation[];
  readonly #uncalled: QueueOperation[];
  readonly #unknown: QueueOperation[];
  /** The dequeues that may come next. */
  readonly #candidates = new Set<QueueOperation>();
  /** For each drain, the number of its placed dequeues, and the dequeue of each turn. */
  readonly #drains = new Map<DrainPart["drain"], { done: number; readonly turns: Map<number, QueueOperation> }>();
  /** The earliest times for the next enqueue and dequeue. */
  #enqueueTime = -Infinity;
  #dequeueTime = -Infinity;
  /** The sum of the placed operations' random numbers identifies a position. */
  readonly #numbers: ReadonlyMap<QueueOperation | undefined, number>;
  #position = 0;
  readonly #deadEnds = new Set<number>();
  /** Functions that revert the changes of each move, and of the preparations for the next one. */
  readonly #undo: (() => void)[][] = [];

  constructor(operations: readonly QueueOperation[], isOrdered: boolean) {
    this.#isOrdered = isOrdered;
    const prng = new Prng("positions");
    this.#numbers = new Map(operations.map((operation) => [operation, Math.floor(prng.float() * 2 ** 32)]));
    const byCall = operations.toSorted((left, right) => left.invokedAt - right.invokedAt);
    const enqueues = byCall.filter(({ input }) => input.kind === "enqueue");
    const dequeues = byCall.filter(({ input, returned }) => input.kind === "dequeue" && returned !== undefined);
    const lateFirst = (left: QueueOperation, right: QueueOperation): number => dueAt(right) - dueAt(left) || 0;
    this.#enqueuesByReturn = enqueues.toSorted(lateFirst);
    this.#dequeuesByReturn = dequeues.toSorted(lateFirst);
    this.#uncalled = dequeues.filter((dequeue) => !drainPartOf(dequeue)?.turn).reverse();
    this.#unknown = byCall.filter(({ input, returned }) => input.kind === "dequeue" && !returned).reverse();
    for (const [key, ofValue] of Map.groupBy([...enqueues, ...dequeues], valueKeyOf)) {
      const wanted = ofValue.filter((each) => each.input.kind === "dequeue" && dueAt(each) < Infinity).length;
      const copies = { enqueues: ofValue.filter(({ input }) => input.kind === "enqueue"), wanted };
      if (key !== EMPTY) for (const operation of ofValue) this.#copies.set(operation, copies);
    }
    for (const dequeue of dequeues) {
      const { drain, turn } = drainPartOf(dequeue) ?? {};
      if (drain === undefined || turn === undefined) continue;
      const progress = this.#drains.get(drain) ?? { done: 0, turns: new Map() };
      progress.turns.set(turn, dequeue);
      this.#drains.set(drain, progress);
    }
  }

  complete(): readonly QueueOperation[] | undefined {
    const hasRepeats = [...this.#copies.values()].some(({ enqueues }) => enqueues.length > 1);
    const retreatsMax = hasRepeats ? RETREATS_PER_OPERATION * this.#numbers.size : 0;
    for (let retreats = 0; dueAt(this.#firstUnplaced(this.#dequeuesByReturn)) < Infinity;) {
      const move = this.#bestMove();
      if (move !== undefined) this.#make(move);
      else if (this.#undo.length === 0 || ++retreats > retreatsMax) return undefined;
      else this.#retreat();
    }
    for (const enqueue of this.#enqueuesByReturn) {
      if (dueAt(enqueue) < Infinity && !this.#placed.has(enqueue)) this.#placeEnqueue(enqueue);
    }
    return [...this.#placed].sort(([, left], [, right]) => left - right).map(([operation]) => operation);
  }

  /**
   * Prefers the most urgent dequeue. While a dequeue waits for the queue to become empty, the earliest move is better:
   * a later one would delay that moment, and all enqueues after it.
   */
  #bestMove(): Move | undefined {
    const deadline = dueAt(this.#firstUnplaced(this.#dequeuesByReturn));
    const oldest = this.#firstUnplaced(this.#enqueuesByReturn);
    while ((this.#uncalled.at(-1)?.invokedAt ?? Infinity) <= deadline) {
      this.#admit(this.#pop(this.#uncalled));
    }
    const moves: Move[] = [];
    let awaitsEmpty = false;
    for (const dequeue of this.#candidates) {
      const copies = this.#copies.get(dequeue);
      awaitsEmpty ||= copies === undefined || drainPartOf(dequeue) !== undefined;
      if (copies === undefined) {
        if (dequeue.invokedAt <= dueAt(oldest) && this.#dequeueTime <= dueAt(oldest)) moves.push(this.#move(dequeue));
      } else if (dueAt(dequeue) < Infinity || hasSpare(copies)) {
        const enqueue = mostUrgent(copies, this.#isOrdered ? Math.min(deadline, dueAt(oldest)) : deadline);
        if (enqueue === undefined) continue;
        const move = this.#move(dequeue, enqueue);
        // No move can be better, so the other values of a long drain need not be examined.
        const isBest = dueAt(dequeue) === deadline || (!this.#isOrdered && copies.enqueues.length === 1);
        if (move.at === this.#dequeueTime && isBest && this.#isOpen(move)) return move;
        moves.push(move);
      }
    }
    // A dequeue with an unknown outcome may have taken a value that nobody received.
    const unknown = this.#unknown.at(-1);
    const isUnclaimed =
      oldest && hasSpare(this.#copies.get(oldest)) && !moves.some(({ enqueue }) => enqueue === oldest);
    if (unknown !== undefined && isUnclaimed) moves.push(this.#move(unknown, oldest));
    const isBetter = (move: Move, best: Move): boolean =>
      awaitsEmpty && move.at !== best.at ? move.at < best.at : dueAt(move.dequeue) < dueAt(best.dequeue);
    return moves
      .filter((move) => move.at <= deadline && this.#isOpen(move))
      .reduce<Move | undefined>((best, move) => (best === undefined || isBetter(move, best) ? move : best), undefined);
  }

  #move(dequeue: QueueOperation, enqueue?: QueueOperation): Move {
    return { dequeue, enqueue, at: Math.max(this.#dequeueTime, dequeue.invokedAt, enqueue?.invokedAt ?? -Infinity) };
  }

  #isOpen(move: Move): boolean {
    return this.#deadEnds.size === 0 || !this.#deadEnds.has(this.#positionAfter(move));
  }

  #positionAfter({ dequeue, enqueue }: Move): number {
    return this.#position + (this.#numbers.get(dequeue) ?? 0) + (this.#numbers.get(enqueue) ?? 0);
  }

  #make(move: Move): void {
    const { dequeue, enqueue, at } = move;
    const before = [this.#position, this.#enqueueTime, this.#dequeueTime] as const;
    const part = drainPartOf(dequeue);
    const progress = part && this.#drains.get(part.drain);
    const isCandidate = this.#candidates.delete(dequeue);
    this.#undo.push([
      () => {
        [this.#position, this.#enqueueTime, this.#dequeueTime] = before;
        this.#placed.delete(dequeue);
        if (isCandidate) this.#candidates.add(dequeue);
        if (progress !== undefined) progress.done -= 1;
      },
    ]);
    if (enqueue === undefined) this.#enqueueTime = at;
    else this.#useEnqueue(enqueue, dueAt(dequeue) < Infinity ? 1 : 0);
    [this.#position, this.#dequeueTime] = [this.#positionAfter(move), at];
    this.#placed.set(dequeue, at);
    if (!isCandidate) this.#pop(this.#unknown);
    this.#admit(progress?.turns.get(++progress.done));
  }

  #useEnqueue(enqueue: QueueOperation, wanted: number): void {
    const copies = this.#copies.get(enqueue) ?? { enqueues: [], wanted: 0 };
    const index = copies.enqueues.indexOf(enqueue);
    this.#placeEnqueue(enqueue);
    if (this.#isOrdered) this.#enqueueTime = Math.max(this.#enqueueTime, enqueue.invokedAt);
    copies.enqueues.splice(index, 1);
    copies.wanted -= wanted;
    this.#undo.at(-1)?.push(() => {
      this.#placed.delete(enqueue);
      copies.enqueues.splice(index, 0, enqueue);
      copies.wanted += wanted;
    });
  }

  #admit(dequeue: QueueOperation | undefined): void {
    if (dequeue === undefined) return;
    this.#candidates.add(dequeue);
    this.#undo.at(-1)?.push(() => this.#candidates.delete(dequeue));
  }

  #pop(stack: QueueOperation[]): QueueOperation | undefined {
    const top = stack.pop();
    if (top !== undefined) this.#undo.at(-1)?.push(() => stack.push(top));
    return top;
  }

  #retreat(): void {
    this.#deadEnds.add(this.#position);
    for (const revert of this.#undo.pop()?.reverse() ?? []) revert();
  }

  #placeEnqueue(enqueue: QueueOperation): void {
    this.#placed.set(enqueue, Math.max(this.#enqueueTime, enqueue.invokedAt));
  }

  #firstUnplaced(stack: QueueOperation[]): QueueOperation | undefined {
    let top = stack.at(-1);
    for (; top !== undefined && this.#placed.has(top); top = stack.at(-1)) this.#pop(stack);
    return top;
  }
}

function hasSpare(copies: Copies | undefined): boolean {
  return copies !== undefined && copies.enqueues.length > copies.wanted;
}

/** Of the enqueues that were called by `limit`, returns the one that returns first. */
function mostUrgent({ enqueues }: Copies, limit: number): QueueOperation | undefined {
  let best: QueueOperation | undefined;
  for (const enqueue of enqueues) {
    if (enqueue.invokedAt > Math.min(limit, dueAt(best))) break;
    if (best === undefined || dueAt(enqueue) < dueAt(best)) best = enqueue;
  }
  return best;
}
