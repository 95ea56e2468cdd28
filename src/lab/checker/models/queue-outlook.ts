// Lookahead for queues: conditions that every legal order meets, and that can be tested without a search. They reveal
// lost, repeated and overtaken values. Without them, the search would first try every order of the earlier enqueues.
//
// A violation is located by searching prefixes of the history. An operation that returns after the prefix is optional,
// so it may help to explain the others, but must never count against them.

import type { DrainPart } from "./queue-input.ts";

/** An operation, with its interval as in `SearchedTimes`. "unknown" is a dequeue whose outcome is unknown. */
export interface TimedOperation {
  readonly kind: "enqueue" | "dequeue" | "empty" | "unknown";
  /** The ID of the value. */
  readonly value: number;
  readonly part: DrainPart | undefined;
  readonly calledAt: number;
  readonly dueAt: number;
}

/** Whether a dequeue returned a value that was certainly absent, or nothing although one was certainly present. */
export function hasWrongCount(operations: readonly TimedOperation[]): boolean {
  const events = operations
    .flatMap((operation) => [
      { operation, at: operation.calledAt, isCall: true },
      ...(operation.dueAt < Infinity ? [{ operation, at: operation.dueAt, isCall: false }] : []),
    ])
    .sort((left, right) => left.at - right.at);
  /** The bounds on the number of copies of each value in the queue, ignoring unknown dequeues. */
  const bounds = new Map<number, { least: number; most: number }>();
  let lengthMin = 0;
  let lastMaybeEmptyAt = -Infinity;
  for (const { operation, at, isCall } of events) {
    const { kind, value, calledAt } = operation;
    const copies = bounds.get(value) ?? { least: 0, most: 0 };
    bounds.set(value, copies);
    if (kind === "enqueue" && isCall) copies.most += 1;
    if (kind === "enqueue" && !isCall && copies.least++ >= 0) lengthMin += 1;
    if (kind === "dequeue" && isCall && copies.least-- > 0) lengthMin -= 1;
    if (kind === "dequeue" && !isCall && copies.most-- === 0) return true;
    if (kind === "unknown") lengthMin -= 1;
    if (kind === "empty" && !isCall && lastMaybeEmptyAt < calledAt) return true;
    if (lengthMin <= 0) lastMaybeEmptyAt = at;
  }
  return false;
}

/** A value that is enqueued once. */
interface Single {
  readonly enqueue: TimedOperation;
  /** The dequeue that must return the value, if any. */
  readonly dequeue: TimedOperation | undefined;
  /** The first call of a dequeue that returns the value, or Infinity if only an unknown dequeue can remove it. */
  readonly wantedAt: number;
}

/** Tests the order of a FIFO queue. It considers only the values that are enqueued once. */
export class FifoOrder {
  readonly #singles: (Single | undefined)[] = [];
  /** The calls of the unknown dequeues, in ascending order. */
  readonly #unknownCalls: readonly number[];

  constructor(all: readonly TimedOperation[]) {
    const end = all.reduce((last, { dueAt }) => (dueAt < Infinity ? Math.max(last, dueAt) : last), -Infinity);
    const operations = all.toSorted((left, right) => left.calledAt - right.calledAt);
    this.#unknownCalls = operations.filter(({ kind }) => kind === "unknown").map(({ calledAt }) => calledAt);
    for (const [value, ofValue] of Map.groupBy(operations, (operation) => operation.value)) {
      const [enqueue, ...others] = ofValue.filter(({ kind }) => kind === "enqueue");
      const dequeues = ofValue.filter(({ kind, calledAt }) => kind === "dequeue" && calledAt < end);
      if (enqueue === undefined || others.length > 0) continue;
      const dequeue = dequeues.find(({ dueAt }) => dueAt < Infinity);
      this.#singles[value] = { enqueue, dequeue, wantedAt: dequeues[0]?.calledAt ?? Infinity };
    }
  }

  /** Whether a value was certainly enqueued after another one, and certainly taken before it. */
  hasOvertaking(): boolean {
    const singles = this.#singles.filter((single) => single !== undefined);
    const byReturn = singles.filter(({ enqueue }) => enqueue.dueAt < Infinity);
    byReturn.sort((left, right) => right.enqueue.dueAt - left.enqueue.dueAt || 0);
    const ahead = new ValuesAhead(this.#unknownCalls);
    return singles
      .sort((left, right) => left.enqueue.calledAt - right.enqueue.calledAt || 0)
      .some((single) => {
        while ((byReturn.at(-1)?.enqueue.dueAt ?? Infinity) < single.enqueue.calledAt) ahead.add(byReturn.pop());
        return ahead.blocks(single);
      });
  }

  /** Whether the values of a queue are in the order of their dequeues. */
  allows(contents: Int32Array): boolean {
    const ahead = new ValuesAhead(this.#unknownCalls);
    for (const value of contents) {
      const single = this.#singles[value];
      if (ahead.blocks(single)) return false;
      ahead.add(single);
    }
    return true;
  }
}

/** The values that must leave the queue before a later one can. */
class ValuesAhead {
  readonly #unknownCalls: readonly number[];
  /** For each drain, the last turn in which it takes one of the values. */
  readonly #turns = new Map<DrainPart["drain"], number>();
  /** How many of the values need an unknown dequeue. */
  #unwanted = 0;
  /** The earliest time at which all of the values can be gone. */
  #goneAt = -Infinity;

  constructor(unknownCalls: readonly number[]) {
    this.#unknownCalls = unknownCalls;
  }

  add(single: Single | undefined): void {
    if (single === undefined) return;
    const { dequeue, wantedAt } = single;
    const unknownAt = this.#unknownCalls[wantedAt === Infinity ? this.#unwanted++ : 0] ?? Infinity;
    this.#goneAt = Math.max(this.#goneAt, dequeue?.calledAt ?? Math.min(wantedAt, unknownAt));
    const part = dequeue?.part;
    if (part?.turn !== undefined) this.#turns.set(part.drain, Math.max(part.turn, this.#turns.get(part.drain) ?? 0));
  }

  blocks(single: Single | undefined): boolean {
    if (single?.dequeue === undefined) return false;
    const { dueAt, part } = single.dequeue;
    return dueAt < this.#goneAt || (part?.turn !== undefined && part.turn < (this.#turns.get(part.drain) ?? 0));
  }
}
