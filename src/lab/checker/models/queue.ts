// The FIFO queue and unordered queue models.

import { ILLEGAL, type Machine, type Model, type SearchedTimes, type StateFacts } from "../model.ts";
import { type CellValue, describeValue } from "./cell-value.ts";
import {
  type DrainPart,
  drainPartOf,
  EMPTY,
  endsDrain,
  type QueueInput,
  type QueueOperation,
  type QueueOutput,
  valueKeyOf,
} from "./queue-input.ts";
import { suggestedOrder } from "./queue-order.ts";
import { FifoOrder, hasWrongCount, type TimedOperation } from "./queue-outlook.ts";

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
    suggest: (operations) => (initial.length === 0 ? suggestedOrder(operations, { isOrdered }) : undefined),
    describe: ({ input, returned }) => {
      const unknown = returned === undefined ? " -> unknown" : "";
      if (input.kind === "enqueue") return `enqueue(${describeValue(input.value)})${unknown}`;
      if (input.partOf && endsDrain(input.partOf)) return `drain() -> ${describeValue(input.partOf.drain.values)}`;
      return `dequeue()${returned === undefined ? unknown : ` -> ${describeValue(returned.output ?? undefined)}`}`;
    },
  };
}

/** Drops enqueues of unknown outcome whose value no dequeue returned. That doesn't change the verdict. */
function dropUnobservedEnqueues(history: readonly QueueOperation[]): readonly QueueOperation[] {
  const dequeued = new Set(history.filter(({ input }) => input.kind === "dequeue").map(valueKeyOf));
  return history.filter((each) => each.returned !== undefined || dequeued.has(valueKeyOf(each)));
}

function kindOf(operation: QueueOperation): TimedOperation["kind"] {
  if (operation.input.kind === "enqueue") return "enqueue";
  if (operation.returned === undefined) return "unknown";
  return valueKeyOf(operation) === EMPTY ? "empty" : "dequeue";
}

/** In an unordered queue, a marker for the removal of an unknown value. */
const TAKEN = -1;

interface State {
  /** The IDs of the queue's values. They are sorted if the queue is unordered. */
  readonly contents: Int32Array;
  readonly drained: Progress;
}

/** The drains in progress, sorted by ID, with the number of values that each has taken. */
type Progress = readonly (readonly [id: number, taken: number])[];

const NONE = new Int32Array(0);

class QueueMachine implements Machine {
  readonly initialState: number;
  readonly #isOrdered: boolean;
  readonly #operations: readonly Pick<TimedOperation, "kind" | "value" | "part">[];
  readonly #drainIds = new Map<DrainPart["drain"], number>();
  readonly #values: CellValue[] = [];
  readonly #valueNumbers = new Map<string, number>();
  readonly #states: State[] = [];
  readonly #stateNumbers = new Map<string, number>();
  #bytes = 0;

  constructor(
    operations: readonly QueueOperation[],
    { isOrdered, initial }: { readonly isOrdered: boolean; readonly initial: readonly CellValue[] },
  ) {
    this.#isOrdered = isOrdered;
    const first = Int32Array.from(initial, (value) => this.#internValue(value));
    this.initialState = this.#internState(isOrdered ? first : first.sort(), []);
    this.#operations = operations.map((operation) => {
      const { input, returned } = operation;
      const value = this.#internValue(input.kind === "enqueue" ? input.value : returned?.output);
      return { kind: kindOf(operation), value, part: drainPartOf(operation) };
    });
  }

  step(state: number, operation: number): number {
    const { kind, value = 0, part } = this.#operations[operation] ?? {};
    const before = this.#states[state];
    if (before === undefined) return ILLEGAL;
    const contents = this.#contentsAfter(before.contents, kind, value);
    const drained = contents && (part === undefined ? before.drained : this.#drainedAfter(before.drained, part));
    if (contents === undefined || drained === undefined) return ILLEGAL;
    return contents === before.contents && drained === before.drained ? state : this.#internState(contents, drained);
  }

  /** Returns undefined if the operation is illegal. */
  #contentsAfter(
    contents: Int32Array,
    kind: TimedOperation["kind"] | undefined,
    value: number,
  ): Int32Array | undefined {
    switch (kind) {
      case "enqueue":
        return this.#isOrdered ? insertAt(contents, contents.length, value) : insertSorted(contents, value);
      case "dequeue": {
        const index = this.#isOrdered && contents[0] !== value ? -1 : contents.indexOf(value);
        return index === -1 ? undefined : removeAt(contents, index);
      }
      case "unknown":
        if (contents.length === 0) return contents;
        return this.#isOrdered ? removeAt(contents, 0) : insertSorted(contents, TAKEN);
      default:
        return contents.length === 0 ? contents : undefined;
    }
  }

  /** Returns undefined if it is not this dequeue's turn. */
  #drainedAfter(drained: Progress, part: DrainPart): Progress | undefined {
    const id = this.#drainIds.get(part.drain) ?? this.#drainIds.size;
    this.#drainIds.set(part.drain, id);
    const taken = drained.find(([other]) => other === id)?.[1] ?? 0;
    if (part.turn !== undefined && part.turn !== taken) return undefined;
    const others = drained.filter(([other]) => other !== id);
    return endsDrain(part) ? others : [...others, [id, taken + 1] as const].sort(([left], [right]) => left - right);
  }

  isRead(operation: number): boolean {
    const { kind, part } = this.#operations[operation] ?? {};
    return kind === "empty" && (part?.drain.values.length ?? 0) === 0;
  }

  isBlind(): boolean {
    return false;
  }

  isContinued(operation: number): boolean {
    const part = this.#operations[operation]?.part;
    return part !== undefined && !endsDrain(part);
  }

  effectOf(operation: number): number {
    const { kind, value = 0 } = this.#operations[operation] ?? {};
    return kind === "enqueue" ? value : TAKEN;
  }

  /** A fact is that the queue holds a value. It keeps an unknown dequeue from taking a value that another one needs. */
  readonly facts: StateFacts = {
    of: (state) => [...this.#contentsOf(state)],
    lost: (before, after) => {
      const [earlier, later] = [this.#contentsOf(before), this.#contentsOf(after)];
      const removed = later.length < earlier.length ? earlier.find((value, at) => value !== later[at]) : undefined;
      return removed === undefined || later.includes(removed) ? [] : [removed];
    },
    needs: (operation) => this.#valueIf("dequeue", operation),
    makes: (operation) => this.#valueIf("enqueue", operation),
  };

  #valueIf(wanted: TimedOperation["kind"], operation: number): readonly number[] {
    const { kind, value = 0 } = this.#operations[operation] ?? {};
    return kind === wanted ? [value] : [];
  }

  outlook({ calledAt, dueAt }: SearchedTimes): (state: number) => boolean {
    const initial = Array.from(this.#contentsOf(this.initialState), (value): TimedOperation => {
      return { kind: "enqueue", value, part: undefined, calledAt: -2, dueAt: -1 };
    });
    const timed = initial.concat(
      this.#operations.map((each, index) => ({ ...each, calledAt: calledAt(index), dueAt: dueAt(index) })),
    );
    if (hasWrongCount(timed)) return () => false;
    if (!this.#isOrdered) return () => true;
    const order = new FifoOrder(timed);
    return order.hasOvertaking() ? () => false : (state) => order.allows(this.#contentsOf(state));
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
    return this.#states[state]?.contents ?? NONE;
  }

  #internState(content: Int32Array, drained: Progress): number {
    // If the TAKEN markers account for all values, the queue is empty. Drop the markers, so that they cannot apply to
    // later values.
    const normalized = queueLength(content) === 0 ? NONE : content;
    const name = `${normalized.join()}/${drained.join()}`;
    const known = this.#stateNumbers.get(name);
    if (known !== undefined) return known;
    const number = this.#states.push({ contents: normalized, drained }) - 1;
    this.#stateNumbers.set(name, number);
    this.#bytes += 4 * normalized.length + name.length + 200;
    return number;
  }

  #internValue(value: CellValue): number {
    const name = JSON.stringify(value ?? null);
    const number = this.#valueNumbers.get(name) ?? this.#values.push(value) - 1;
    this.#valueNumbers.set(name, number);
    return number;
  }
}

const VALUES_SHOWN = 12;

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
