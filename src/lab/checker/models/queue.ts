// The FIFO queue and unordered queue models.

import type { Operation } from "../history.ts";
import { ILLEGAL, type Machine, type Model, type SearchedTimes } from "../model.ts";
import { type CellValue, describeValue } from "./cell-value.ts";
import type { QueueInput, QueueOutput } from "./queue-input.ts";
import { suggestedOrder } from "./queue-order.ts";

/** A queue with the contents `initial`, empty by default. If `isOrdered` is false, a dequeue may return any value. */
export function queueModel({
  isOrdered = true,
  initial = [],
}: {
  readonly isOrdered?: boolean;
  readonly initial?: readonly CellValue[];
} = {}): Model<QueueInput, QueueOutput> {
  return {
    name: isOrdered ? "fifo-queue" : "unordered-queue",
    partition: (history) => [{ name: "", operations: withoutUntaken(history) }],
    compile: (operations) => new QueueMachine(operations, { isOrdered, initial }),
    suggest: (operations) => (initial.length === 0 ? suggestedOrder(operations) : undefined),
    describe: ({ input, returned }) => {
      const unknown = returned === undefined ? " -> unknown" : "";
      if (input.kind === "enqueue") return `enqueue(${describeValue(input.value)})${unknown}`;
      return `dequeue()${returned === undefined ? unknown : ` -> ${describeValue(returned.output ?? undefined)}`}`;
    },
  };
}

/** Drops enqueues of unknown outcome whose value no dequeue returned. That doesn't change the verdict. */
function withoutUntaken(
  history: readonly Operation<QueueInput, QueueOutput>[],
): readonly Operation<QueueInput, QueueOutput>[] {
  const taken = new Set(history.map(({ input, returned }) => input.kind === "dequeue" && nameOf(returned?.output)));
  return history.filter(
    ({ input, returned }) => returned !== undefined || input.kind !== "enqueue" || taken.has(nameOf(input.value)),
  );
}

function nameOf(value: CellValue): string {
  return JSON.stringify(value ?? null);
}

const ENQUEUE = 0;
const DEQUEUE = 1;
const DEQUEUE_ANY = 2;
const FIND_EMPTY = 3;

/** In an unordered queue, a marker for the removal of an unknown value. */
const TAKEN = -1;

/** A state is the queue's contents, as a list of value IDs. The list is sorted if the queue is unordered. */
class QueueMachine implements Machine {
  readonly initialState: number;
  readonly #isOrdered: boolean;
  readonly #codes: Uint8Array;
  readonly #operands: Int32Array;
  /**
   * Marks the values whose every copy was returned by a completed dequeue, so that no other dequeue can remove them.
   */
  readonly #isPromised: Uint8Array;
  readonly #values: CellValue[] = [];
  readonly #valueNumbers = new Map<string, number>();
  readonly #states: Int32Array[] = [];
  readonly #stateNumbers = new Map<string, number>();
  #bytes = 0;

  constructor(
    operations: readonly Operation<QueueInput, QueueOutput>[],
    { isOrdered, initial }: { readonly isOrdered: boolean; readonly initial: readonly CellValue[] },
  ) {
    this.#isOrdered = isOrdered;
    const first = Int32Array.from(initial, (value) => this.#numberOfValue(value));
    this.initialState = this.#numberOf(isOrdered ? first : first.sort());
    this.#codes = Uint8Array.from(operations, ({ input, returned }) => {
      if (input.kind === "enqueue") return ENQUEUE;
      if (returned === undefined) return DEQUEUE_ANY;
      return returned.output === undefined || returned.output === null ? FIND_EMPTY : DEQUEUE;
    });
    this.#operands = Int32Array.from(operations, ({ input, returned }) =>
      this.#numberOfValue(input.kind === "enqueue" ? input.value : returned?.output),
    );
    this.#isPromised = this.#promised();
  }

  #promised(): Uint8Array {
    const left = new Int32Array(this.#values.length);
    for (const value of this.#heldIn(this.initialState)) left[value] = (left[value] ?? 0) + 1;
    this.#operands.forEach((value, operation) => {
      const change = this.#codes[operation] === ENQUEUE ? 1 : this.#codes[operation] === DEQUEUE ? -1 : 0;
      left[value] = (left[value] ?? 0) + change;
    });
    return Uint8Array.from(left, (count) => Number(count <= 0));
  }

  step(state: number, operation: number): number {
    const held = this.#heldIn(state);
    const value = this.#operands[operation] ?? 0;
    switch (this.#codes[operation]) {
      case ENQUEUE:
        return this.#numberOf(this.#isOrdered ? inserted(held, held.length, value) : sortedIn(held, value));
      case DEQUEUE: {
        const place = this.#isOrdered && held[0] !== value ? -1 : held.indexOf(value);
        return place === -1 || leftIn(held) === 0 ? ILLEGAL : this.#numberOf(without(held, place));
      }
      case DEQUEUE_ANY:
        if (leftIn(held) === 0) return state;
        if (!this.#isOrdered) return this.#numberOf(sortedIn(held, TAKEN));
        return this.#isPromised[held[0] ?? 0] === 1 ? ILLEGAL : this.#numberOf(without(held, 0));
      default:
        return leftIn(held) === 0 ? state : ILLEGAL;
    }
  }

  isRead(operation: number): boolean {
    return this.#codes[operation] === FIND_EMPTY;
  }

  isBlind(): boolean {
    return false;
  }

  effectOf(operation: number): number {
    return this.#codes[operation] === ENQUEUE ? (this.#operands[operation] ?? 0) : TAKEN;
  }

  /**
   * Requires values to be queued in the order of their dequeues. Otherwise a wrong order of enqueues would show only
   * when the queue is emptied. It considers only values that are enqueued once.
   */
  outlook(times: SearchedTimes): (state: number) => boolean {
    if (!this.#isOrdered) return () => true;
    const timings = this.#timings(times);
    if (timings.some(({ taken, enqueued }) => taken > enqueued) || hasWrongOrder(timings)) return () => false;
    return (state) => {
      let begin = Number.NEGATIVE_INFINITY;
      for (const value of this.#heldIn(state)) {
        const timing = timings[value];
        if (timing?.enqueued !== 1) continue;
        if (timing.takenBy < begin) return false;
        begin = Math.max(begin, timing.takenFrom);
      }
      return true;
    };
  }

  #timings({ calledAt, dueAt }: SearchedTimes): readonly ValueTiming[] {
    // A value that no dequeue returned stays forever, unless a dequeue of unknown outcome took it.
    const takenFrom = this.#codes.includes(DEQUEUE_ANY) ? Number.NEGATIVE_INFINITY : Infinity;
    const timings = this.#values.map((): ValueTiming => {
      return { enqueued: 0, taken: 0, putFrom: 0, putBy: Infinity, takenFrom, takenBy: Infinity };
    });
    for (const value of this.#heldIn(this.initialState)) {
      const timing = timings[value];
      if (timing !== undefined) timing.enqueued += 1;
    }
    this.#operands.forEach((value, operation) => {
      const timing = timings[value];
      if (timing === undefined) return;
      if (this.#codes[operation] === ENQUEUE) {
        timing.enqueued += 1;
        timing.putFrom = calledAt(operation);
        timing.putBy = dueAt(operation);
      } else if (this.#codes[operation] === DEQUEUE) {
        if (dueAt(operation) < Infinity) timing.taken += 1;
        timing.takenFrom = calledAt(operation);
        timing.takenBy = dueAt(operation);
      }
    });
    return timings;
  }

  bytesHeld(): number {
    return this.#bytes;
  }

  describeState(state: number): string {
    const held = this.#heldIn(state).filter((value) => value !== TAKEN);
    const shown = Array.from(held.subarray(0, VALUES_SHOWN), (value) => describeValue(this.#values[value]));
    const taken = this.#heldIn(state).length - held.length;
    const more = held.length > VALUES_SHOWN ? `, ... ${held.length} in all` : "";
    return `[${shown.join(", ")}${more}]${taken === 0 ? "" : ` without ${taken} of them`}`;
  }

  #heldIn(state: number): Int32Array {
    return this.#states[state] ?? new Int32Array(0);
  }

  #numberOf(content: Int32Array): number {
    // If the TAKEN markers account for all values, the queue is empty. Drop the markers, so that they cannot apply to
    // later values.
    const held = leftIn(content) === 0 ? new Int32Array(0) : content;
    const name = held.join();
    const known = this.#stateNumbers.get(name);
    if (known !== undefined) return known;
    const number = this.#states.push(held) - 1;
    this.#stateNumbers.set(name, number);
    this.#bytes += 4 * held.length + name.length + 200;
    return number;
  }

  #numberOfValue(value: CellValue): number {
    const name = nameOf(value);
    const number = this.#valueNumbers.get(name) ?? this.#values.push(value) - 1;
    this.#valueNumbers.set(name, number);
    return number;
  }
}

const VALUES_SHOWN = 12;

/**
 * Counts the enqueues and dequeues of a value, and records their intervals as positions in the sequence of calls and
 * returns. The intervals are meaningful only for a value that is enqueued once.
 */
interface ValueTiming {
  enqueued: number;
  /** The number of dequeues of this value that must take effect. */
  taken: number;
  putFrom: number;
  putBy: number;
  takenFrom: number;
  takenBy: number;
}

/** Whether a value was certainly enqueued after another one, and certainly taken before it. */
function hasWrongOrder(timings: readonly ValueTiming[]): boolean {
  const single = timings.filter(({ enqueued }) => enqueued === 1);
  const byReturn = [...single].sort((left, right) => left.putBy - right.putBy);
  let next = 0;
  let begin = Number.NEGATIVE_INFINITY;
  for (const { putFrom, takenBy } of [...single].sort((left, right) => left.putFrom - right.putFrom)) {
    for (; (byReturn[next]?.putBy ?? Infinity) < putFrom; next++) {
      begin = Math.max(begin, byReturn[next]?.takenFrom ?? begin);
    }
    if (takenBy < begin) return true;
  }
  return false;
}

/** Counts the values left in a queue. Each TAKEN marker cancels one value. */
function leftIn(held: Int32Array): number {
  const firstValue = held.findIndex((value) => value !== TAKEN);
  return firstValue === -1 ? 0 : held.length - 2 * firstValue;
}

function sortedIn(held: Int32Array, value: number): Int32Array {
  const place = held.findIndex((other) => other > value);
  return inserted(held, place === -1 ? held.length : place, value);
}

function inserted(held: Int32Array, place: number, value: number): Int32Array {
  const longer = new Int32Array(held.length + 1);
  longer.set(held.subarray(0, place));
  longer[place] = value;
  longer.set(held.subarray(place), place + 1);
  return longer;
}

function without(held: Int32Array, place: number): Int32Array {
  const shorter = new Int32Array(held.length - 1);
  shorter.set(held.subarray(0, place));
  shorter.set(held.subarray(place + 1), place);
  return shorter;
}
