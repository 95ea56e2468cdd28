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
  readonly #operands: Int32Array;
  /** The value that a CAS writes. */
  readonly #casNewValues: Int32Array;
  readonly #values: CellValue[] = [];
  readonly #valueIds = new Map<string, number>();
  readonly #appendCache = new Map<number, number>();
  /** The values that reads returned and that compare-and-set operations expected. */
  readonly #seen: SeenTexts;
  /** The one state for all appended texts that no operation saw: they are indistinguishable. */
  readonly #unseenState: number;
  readonly #effects = new Map<string, number>();
  #bytesAppended = 0;

  constructor(operations: readonly CellOperation[], initial: CellValue) {
    this.initialState = this.#internValue(initial);
    this.#codes = new Uint8Array(operations.length);
    this.#operands = new Int32Array(operations.length);
    this.#casNewValues = new Int32Array(operations.length);
    operations.forEach((operation, index) => {
      this.#encode(operation, index);
    });
    this.#unseenState = this.#values.push(undefined) - 1;
    const hasAppends = this.#codes.includes(APPEND);
    this.#seen = new SeenTexts(hasAppends ? operations.flatMap(observedValues) : []);
    this.growth = hasAppends ? this.#growth() : undefined;
    // A failed compare-and-set may be legal only in the unseen state, so the search must not prune that state.
    this.deadState = this.#codes.includes(CAS_REFUSED) ? ILLEGAL : this.#unseenState;
  }

  step(state: number, operation: number): number {
    const operand = this.#operands[operation] ?? 0;
    switch (this.#codes[operation]) {
      case READ:
        return state === operand ? state : ILLEGAL;
      case WRITE:
      case DELETE:
        return operand;
      case CAS_SWAPPED:
        return state === operand ? (this.#casNewValues[operation] ?? 0) : ILLEGAL;
      case CAS_REFUSED:
        return state === operand ? ILLEGAL : state;
      case CAS_ANY:
        return state === operand ? (this.#casNewValues[operation] ?? 0) : state;
      case APPEND:
        return this.#append(state, operand);
      default:
        return state;
    }
  }

  isRead(operation: number): boolean {
    const code = this.#codes[operation];
    if (code === CAS_SWAPPED || code === CAS_ANY) return this.#operands[operation] === this.#casNewValues[operation];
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
    if (this.isBlind(operation)) return 2 * (this.#operands[operation] ?? 0);
    const effect = `${code}/${this.#operands[operation]}/${this.#casNewValues[operation]}`;
    return 2 * intern(this.#effects, effect) + 1;
  }

  needs(operation: number): number {
    const code = this.#codes[operation];
    return code === READ || code === CAS_SWAPPED ? (this.#operands[operation] ?? -1) : -1;
  }

  makes(operation: number): number {
    const code = this.#codes[operation];
    if (this.isBlind(operation)) return this.#operands[operation] ?? -1;
    const isCas = code === CAS_SWAPPED || code === CAS_ANY;
    return isCas && !this.isRead(operation) ? (this.#casNewValues[operation] ?? -1) : -1;
  }

  bytesHeld(): number {
    return this.#bytesAppended;
  }

  describeState(state: number): string {
    return state === this.#unseenState ? "a string that was never read" : describeValue(this.#values[state]);
  }

  #growth(): StateGrowth {
    const writtenStates = new Set(Array.from(this.#codes.keys(), (operation) => this.makes(operation)));
    writtenStates.delete(-1);
    const written = new WrittenTexts(Array.from(writtenStates, (number) => [number, this.#values[number]]));
    return {
      into: (state, later) =>
        state === later ||
        (state !== this.#unseenState &&
          appendableText(this.#values[later]).startsWith(appendableText(this.#values[state]))),
      beginningsOf: (state) => written.prefixesOf(appendableText(this.#values[state])),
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
        this.#casNewValues[index] = this.#internValue(operation.to);
        return this.#set(index, code, operation.from);
      }
    }
  }

  #set(index: number, code: number, operand: CellValue): void {
    this.#codes[index] = code;
    this.#operands[index] = this.#internValue(operand);
  }

  #append(state: number, suffix: number): number {
    if (state === this.#unseenState) return state;
    // States and suffixes stay far below 2^26, so the sum is an exact integer.
    const cacheKey = state * 0x4000000 + suffix;
    const known = this.#appendCache.get(cacheKey);
    if (known !== undefined) return known;
    const text = `${appendableText(this.#values[state])}${appendableText(this.#values[suffix])}`;
    const after = this.#seen.hasOneWithPrefix(text) ? this.#internValue(text) : this.#unseenState;
    // An estimate that covers the string, its JSON key and the table entries.
    this.#bytesAppended += 4 * text.length + 200;
    this.#appendCache.set(cacheKey, after);
    return after;
  }

  #internValue(value: CellValue): number {
    const name = JSON.stringify(value) ?? "undefined";
    const number = this.#valueIds.get(name) ?? this.#values.push(value) - 1;
    this.#valueIds.set(name, number);
    return number;
  }
}

function observedValues(operation: CellOperation): readonly CellValue[] {
  if (operation.kind === "read") return [operation.seen];
  return operation.kind === "cas" ? [operation.from] : [];
}

/** The number of a name; a new name gets the next number. */
function intern(numbers: Map<string, number>, name: string): number {
  const number = numbers.get(name) ?? numbers.size;
  numbers.set(name, number);
  return number;
}
