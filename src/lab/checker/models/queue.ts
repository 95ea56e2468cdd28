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
    partition: (history) => [{ name: "", operations: dropUnobservedEnqueues(history) }],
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
function dropUnobservedEnqueues(
  history: readonly Operation<QueueInput, QueueOutput>[],
): readonly Operation<QueueInput, QueueOutput>[] {
  const dequeued = new Set(
    history.map(({ input, returned }) => input.kind === "dequeue" && valueKey(returned?.output)),
  );
  return history.filter(
    ({ input, returned }) => returned !== undefined || input.kind !== "enqueue" || dequeued.has(valueKey(input.value)),
  );
}

function valueKey(value: CellValue): string {
  return JSON.stringify(value ?? null);
}

const ENQUEUE = 0;
const DEQUEUE = 1;
const DEQUEUE_ANY = 2;
const DEQUEUE_EMPTY = 3;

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
  readonly #isReserved: Uint8Array;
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
    const first = Int32Array.from(initial, (value) => this.#internValue(value));
    this.initialState = this.#internState(isOrdered ? first : first.sort());
    this.#codes = Uint8Array.from(operations, ({ input, returned }) => {
      if (input.kind === "enqueue") return ENQUEUE;
      if (returned === undefined) return DEQUEUE_ANY;
      return returned.output === undefined || returned.output === null ? DEQUEUE_EMPTY : DEQUEUE;
    });
    this.#operands = Int32Array.from(operations, ({ input, returned }) =>
      this.#internValue(input.kind === "enqueue" ? input.value : returned?.output),
    );
    this.#isReserved = this.#reservedValues();
  }

  #reservedValues(): Uint8Array {
    const remaining = new Int32Array(this.#values.length);
    for (const value of this.#contentsOf(this.initialState)) remaining[value] = (remaining[value] ?? 0) + 1;
    this.#operands.forEach((value, operation) => {
      const change = this.#codes[operation] === ENQUEUE ? 1 : this.#codes[operation] === DEQUEUE ? -1 : 0;
      remaining[value] = (remaining[value] ?? 0) + change;
    });
    return Uint8Array.from(remaining, (count) => Number(count <= 0));
  }

  step(state: number, operation: number): number {
    const contents = this.#contentsOf(state);
    const value = this.#operands[operation] ?? 0;
    switch (this.#codes[operation]) {
      case ENQUEUE:
        return this.#internState(
          this.#isOrdered ? insertAt(contents, contents.length, value) : insertSorted(contents, value),
        );
      case DEQUEUE: {
        const index = this.#isOrdered && contents[0] !== value ? -1 : contents.indexOf(value);
        return index === -1 || queueLength(contents) === 0 ? ILLEGAL : this.#internState(removeAt(contents, index));
      }
      case DEQUEUE_ANY:
        if (queueLength(contents) === 0) return state;
        if (!this.#isOrdered) return this.#internState(insertSorted(contents, TAKEN));
        return this.#isReserved[contents[0] ?? 0] === 1 ? ILLEGAL : this.#internState(removeAt(contents, 0));
      default:
        return queueLength(contents) === 0 ? state : ILLEGAL;
    }
  }

  isRead(operation: number): boolean {
    return this.#codes[operation] === DEQUEUE_EMPTY;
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
    if (timings.some(({ dequeued, enqueued }) => dequeued > enqueued) || hasWrongOrder(timings)) return () => false;
    return (state) => {
      let latestDequeueStart = Number.NEGATIVE_INFINITY;
      for (const value of this.#contentsOf(state)) {
        const timing = timings[value];
        if (timing?.enqueued !== 1) continue;
        if (timing.dequeueEnd < latestDequeueStart) return false;
        latestDequeueStart = Math.max(latestDequeueStart, timing.dequeueStart);
      }
      return true;
    };
  }

  #timings({ calledAt, dueAt }: SearchedTimes): readonly ValueTiming[] {
    // A value that no dequeue returned stays forever, unless a dequeue of unknown outcome took it.
    const dequeueStart = this.#codes.includes(DEQUEUE_ANY) ? Number.NEGATIVE_INFINITY : Infinity;
    const timings = this.#values.map((): ValueTiming => {
      return { enqueued: 0, dequeued: 0, enqueueStart: 0, enqueueEnd: Infinity, dequeueStart, dequeueEnd: Infinity };
    });
    for (const value of this.#contentsOf(this.initialState)) {
      const timing = timings[value];
      if (timing !== undefined) timing.enqueued += 1;
    }
    this.#operands.forEach((value, operation) => {
      const timing = timings[value];
      if (timing === undefined) return;
      if (this.#codes[operation] === ENQUEUE) {
        timing.enqueued += 1;
        timing.enqueueStart = calledAt(operation);
        timing.enqueueEnd = dueAt(operation);
      } else if (this.#codes[operation] === DEQUEUE) {
        if (dueAt(operation) < Infinity) timing.dequeued += 1;
        timing.dequeueStart = calledAt(operation);
        timing.dequeueEnd = dueAt(operation);
      }
    });
    return timings;
  }

  bytesHeld(): number {
    return this.#bytes;
  }

  describeState(state: number): string {
    const contents = this.#contentsOf(state).filter((value) => value !== TAKEN);
    const shown = Array.from(contents.subarray(0, VALUES_SHOWN), (value) => describeValue(this.#values[value]));
    const taken = this.#contentsOf(state).length - contents.length;
    const more = contents.length > VALUES_SHOWN ? `, ... ${contents.length} in all` : "";
    return `[${shown.join(", ")}${more}]${taken === 0 ? "" : ` without ${taken} of them`}`;
  }

  #contentsOf(state: number): Int32Array {
    return this.#states[state] ?? new Int32Array(0);
  }

  #internState(content: Int32Array): number {
    // If the TAKEN markers account for all values, the queue is empty. Drop the markers, so that they cannot apply to
    // later values.
    const normalized = queueLength(content) === 0 ? new Int32Array(0) : content;
    const name = normalized.join();
    const known = this.#stateNumbers.get(name);
    if (known !== undefined) return known;
    const number = this.#states.push(normalized) - 1;
    this.#stateNumbers.set(name, number);
    this.#bytes += 4 * normalized.length + name.length + 200;
    return number;
  }

  #internValue(value: CellValue): number {
    const name = valueKey(value);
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
  dequeued: number;
  enqueueStart: number;
  enqueueEnd: number;
  dequeueStart: number;
  dequeueEnd: number;
}

/** Whether a value was certainly enqueued after another one, and certainly taken before it. */
function hasWrongOrder(timings: readonly ValueTiming[]): boolean {
  const single = timings.filter(({ enqueued }) => enqueued === 1);
  const byReturn = [...single].sort((left, right) => left.enqueueEnd - right.enqueueEnd);
  let next = 0;
  let latestDequeueStart = Number.NEGATIVE_INFINITY;
  for (const { enqueueStart, dequeueEnd } of [...single].sort(
    (left, right) => left.enqueueStart - right.enqueueStart,
  )) {
    for (; (byReturn[next]?.enqueueEnd ?? Infinity) < enqueueStart; next++) {
      latestDequeueStart = Math.max(latestDequeueStart, byReturn[next]?.dequeueStart ?? latestDequeueStart);
    }
    if (dequeueEnd < latestDequeueStart) return true;
  }
  return false;
}

/** Counts the values left in a queue. Each TAKEN marker cancels one value. */
function queueLength(contents: Int32Array): number {
  const firstValue = contents.findIndex((value) => value !== TAKEN);
  return firstValue === -1 ? 0 : contents.length - 2 * firstValue;
}

function insertSorted(contents: Int32Array, value: number): Int32Array {
  const index = contents.findIndex((other) => other > value);
  return insertAt(contents, index === -1 ? contents.length : index, value);
}

function insertAt(contents: Int32Array, index: number, value: number): Int32Array {
  const longer = new Int32Array(contents.length + 1);
  longer.set(contents.subarray(0, index));
  longer[index] = value;
  longer.set(contents.subarray(index), index + 1);
  return longer;
}

function removeAt(contents: Int32Array, index: number): Int32Array {
  const shorter = new Int32Array(contents.length - 1);
  shorter.set(contents.subarray(0, index));
  shorter.set(contents.subarray(index + 1), index);
  return shorter;
}
