// The state machine of a cell, which holds a single value: a register, or one key of a key-value store. Values are
// interned as integers, so a step takes only a few comparisons.

import { ILLEGAL, type Machine, type StateGrowth } from "../model.ts";
import { appendableText, type CellValue, describeValue } from "./cell-value.ts";
import { SeenTexts, WrittenTexts } from "./seen-texts.ts";

/** An operation on a cell. "any" stands for an unknown outcome. */
export type CellOperation =
  | { readonly kind: "read"; readonly seen: CellValue }
  | { readonly kind: "read-any" }
  | { readonly kind: "write"; readonly value: CellValue }
  /** Resets the cell to `absent`. Has no effect if the cell is already absent. */
  | { readonly kind: "delete"; readonly absent: CellValue }
  | { readonly kind: "cas"; readonly from: CellValue; readonly to: CellValue; readonly swapped: boolean | "any" }
  | { readonly kind: "append"; readonly value: string };

const READ = 0;
const READ_ANY = 1;
const WRITE = 2;
const CAS_SWAPPED = 3;
const CAS_REFUSED = 4;
const CAS_ANY = 5;
const APPEND = 6;
const DELETE = 7;

/** Compiles operations on a cell with the given initial value. */
export function compileCell(operations: readonly CellOperation[], initial: CellValue): Machine {
  return new CellMachine(operations, initial);
}

class CellMachine implements Machine {
  readonly initialState: number;
  readonly growth: StateGrowth | undefined;
  readonly deadState: number;
  readonly #codes: Uint8Array;
  /** The value read, written, expected by a CAS, or appended. */
  readonly #first: Int32Array;
  /** The value that a CAS writes. */
  readonly #second: Int32Array;
  readonly #values: CellValue[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #appended = new Map<number, number>();
  /** The values that reads returned and that compare-and-set operations expected. */
  readonly #seen: SeenTexts;
  /** The one state for all appended texts that no operation saw: they are indistinguishable. */
  readonly #unseen: number;
  readonly #effects = new Map<string, number>();
  #bytesAppended = 0;

  constructor(operations: readonly CellOperation[], initial: CellValue) {
    this.initialState = this.#numberOf(initial);
    this.#codes = new Uint8Array(operations.length);
    this.#first = new Int32Array(operations.length);
    this.#second = new Int32Array(operations.length);
    operations.forEach((operation, index) => {
      this.#encode(operation, index);
    });
    this.#unseen = this.#values.push(undefined) - 1;
    const hasAppends = this.#codes.includes(APPEND);
    this.#seen = new SeenTexts(hasAppends ? operations.flatMap(seenBy) : []);
    this.growth = hasAppends ? this.#growth() : undefined;
    // A failed compare-and-set may be legal only in the unseen state, so the search must not prune that state.
    this.deadState = this.#codes.includes(CAS_REFUSED) ? ILLEGAL : this.#unseen;
  }

  step(state: number, operation: number): number {
    const first = this.#first[operation] ?? 0;
    switch (this.#codes[operation]) {
      case READ:
        return state === first ? state : ILLEGAL;
      case WRITE:
      case DELETE:
        return first;
      case CAS_SWAPPED:
        return state === first ? (this.#second[operation] ?? 0) : ILLEGAL;
      case CAS_REFUSED:
        return state === first ? ILLEGAL : state;
      case CAS_ANY:
        return state === first ? (this.#second[operation] ?? 0) : state;
      case APPEND:
        return this.#append(state, first);
      default:
        return state;
    }
  }

  isRead(operation: number): boolean {
    const code = this.#codes[operation];
    if (code === CAS_SWAPPED || code === CAS_ANY) return this.#first[operation] === this.#second[operation];
    return code === READ || code === READ_ANY || code === CAS_REFUSED;
  }

  isBlind(operation: number): boolean {
    return this.#codes[operation] === WRITE || this.#codes[operation] === DELETE;
  }

  isAlwaysPossible(operation: number): boolean {
    return this.isBlind(operation) || this.#codes[operation] === APPEND;
  }

  mayFindNothing(operation: number): boolean {
    return this.#codes[operation] === DELETE;
  }

  effectOf(operation: number): number {
    const code = this.#codes[operation];
    if (this.isBlind(operation)) return 2 * (this.#first[operation] ?? 0);
    const effect = `${code}/${this.#first[operation]}/${this.#second[operation]}`;
    return 2 * numberIn(this.#effects, effect) + 1;
  }

  needs(operation: number): number {
    const code = this.#codes[operation];
    return code === READ || code === CAS_SWAPPED ? (this.#first[operation] ?? -1) : -1;
  }

  makes(operation: number): number {
    const code = this.#codes[operation];
    if (this.isBlind(operation)) return this.#first[operation] ?? -1;
    const isCas = code === CAS_SWAPPED || code === CAS_ANY;
    return isCas && !this.isRead(operation) ? (this.#second[operation] ?? -1) : -1;
  }

  bytesHeld(): number {
    return this.#bytesAppended;
  }

  describeState(state: number): string {
    return state === this.#unseen ? "a string that was never read" : describeValue(this.#values[state]);
  }

  #growth(): StateGrowth {
    const made = new Set(Array.from(this.#codes.keys(), (operation) => this.makes(operation)));
    made.delete(-1);
    const written = new WrittenTexts(Array.from(made, (number) => [number, this.#values[number]]));
    return {
      into: (state, later) =>
        state === later ||
        (state !== this.#unseen && appendableText(this.#values[later]).startsWith(appendableText(this.#values[state]))),
      beginningsOf: (state) => written.beginningsOf(appendableText(this.#values[state])),
    };
  }

  #encode(operation: CellOperation, index: number): void {
    switch (operation.kind) {
      case "read":
        return this.#set(index, READ, operation.seen);
      case "read-any":
        return this.#set(index, READ_ANY, undefined);
      case "write":
        return this.#set(index, WRITE, operation.value);
      case "delete":
        return this.#set(index, DELETE, operation.absent);
      case "append":
        return this.#set(index, APPEND, operation.value);
      case "cas": {
        const code = operation.swapped === "any" ? CAS_ANY : operation.swapped ? CAS_SWAPPED : CAS_REFUSED;
        this.#second[index] = this.#numberOf(operation.to);
        return this.#set(index, code, operation.from);
      }
    }
  }

  #set(index: number, code: number, first: CellValue): void {
    this.#codes[index] = code;
    this.#first[index] = this.#numberOf(first);
  }

  #append(state: number, suffix: number): number {
    if (state === this.#unseen) return state;
    // States and suffixes stay far below 2^26, so the sum is an exact integer.
    const step = state * 0x4000000 + suffix;
    const known = this.#appended.get(step);
    if (known !== undefined) return known;
    const text = `${appendableText(this.#values[state])}${appendableText(this.#values[suffix])}`;
    const after = this.#seen.hasOneWithPrefix(text) ? this.#numberOf(text) : this.#unseen;
    // An estimate that covers the string, its JSON key and the table entries.
    this.#bytesAppended += 4 * text.length + 200;
    this.#appended.set(step, after);
    return after;
  }

  #numberOf(value: CellValue): number {
    const name = JSON.stringify(value) ?? "undefined";
    const number = this.#numbers.get(name) ?? this.#values.push(value) - 1;
    this.#numbers.set(name, number);
    return number;
  }
}

function seenBy(operation: CellOperation): readonly CellValue[] {
  if (operation.kind === "read") return [operation.seen];
  return operation.kind === "cas" ? [operation.from] : [];
}

/** The number of a name; a new name gets the next number. */
function numberIn(numbers: Map<string, number>, name: string): number {
  const number = numbers.get(name) ?? numbers.size;
  numbers.set(name, number);
  return number;
}
