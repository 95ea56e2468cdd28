// A set of values: elements are added and removed, and the whole set is read.

import { countWhile } from "../../../base/index.ts";
import type { Operation } from "../history.ts";
import { ILLEGAL, type Machine, type Model, type SearchedTimes } from "../model.ts";
import { type CellValue, describeValue } from "./cell-value.ts";

/** An operation on a set. */
export type SetInput =
  { readonly kind: "add" | "remove" | "contains"; readonly element: CellValue } | { readonly kind: "read" };

/**
 * A read returns the elements in any order, and `contains` returns a boolean. An add or remove may return a boolean
 * that says whether the set changed; any other output is ignored.
 */
export type SetOutput = CellValue;

/** A set with the elements `initial`, empty by default. */
export function setModel({
  initial = [],
}: {
  readonly initial?: readonly CellValue[];
} = {}): Model<SetInput, SetOutput> {
  return {
    name: "set",
    partition: (history) => [{ name: "", operations: history }],
    compile: (operations) => new SetMachine(operations, initial),
    describe: ({ input, returned }) => {
      const call = `${input.kind}(${input.kind === "read" ? "" : describeValue(input.element)})`;
      if (returned === undefined) return `${call} -> unknown`;
      const hasOutput = input.kind === "read" || typeof returned.output === "boolean";
      return hasOutput ? `${call} -> ${describeValue(returned.output)}` : call;
    },
  };
}

type SetOperation = Operation<SetInput, SetOutput>;

/** The elements of a set, as a bitmap. */
interface State {
  readonly bits: bigint;
  readonly size: number;
  /** The XOR of the elements' hashes, which can be updated incrementally. */
  readonly hash: number;
}

const EMPTY: State = { bits: 0n, size: 0, hash: 0 };

class SetMachine implements Machine {
  readonly initialState: number;
  readonly isCommutative: boolean;
  readonly #operations: readonly SetOperation[];
  /** The element of each operation and, for reads, the returned set. */
  readonly #elements: Int32Array;
  readonly #readResults: readonly (State | undefined)[];
  readonly #values: CellValue[] = [];
  readonly #valueNumbers = new Map<string, number>();
  readonly #states: State[] = [];
  readonly #byHash = new Map<number, number[]>();
  #bytes = 0;

  constructor(operations: readonly SetOperation[], initial: readonly CellValue[]) {
    this.#operations = operations;
    this.initialState = this.#internState(this.#stateOf(initial));
    this.#elements = Int32Array.from(operations, ({ input }) =>
      input.kind === "read" ? ILLEGAL : this.#internValue(input.element),
    );
    this.#readResults = operations.map(({ input, returned }) => {
      if (input.kind !== "read" || returned === undefined) return undefined;
      const elements = Array.isArray(returned.output) ? returned.output : [];
      // A read that repeats an element has a size that matches no state.
      return { ...this.#stateOf(elements), size: elements.length };
    });
    this.isCommutative = operations.every(({ input, returned }) => {
      return input.kind === "read" || (input.kind === "add" && typeof returned?.output !== "boolean");
    });
  }

  step(state: number, operation: number): number {
    const { input, returned } = this.#operations[operation] ?? {};
    const current = this.#states[state] ?? EMPTY;
    if (input === undefined || input.kind === "read") {
      const read = this.#readResults[operation];
      return read === undefined || (read.size === current.size && read.bits === current.bits) ? state : ILLEGAL;
    }
    const element = this.#elements[operation] ?? 0;
    const isMember = hasBit(current.bits, element);
    const hasOutput = typeof returned?.output === "boolean";
    if (input.kind === "contains") return hasOutput && returned.output !== isMember ? ILLEGAL : state;
    const changes = (input.kind === "add") !== isMember;
    if (hasOutput && returned.output !== changes) return ILLEGAL;
    return changes ? this.#internState(toggled(current, element)) : state;
  }

  isRead(operation: number): boolean {
    const kind = this.#operations[operation]?.input.kind;
    return kind === "read" || kind === "contains";
  }

  isBlind(): boolean {
    return false;
  }

  effectOf(operation: number): number {
    const kind = this.#operations[operation]?.input.kind ?? "read";
    return KINDS.length * (this.#elements[operation] ?? 0) + KINDS.indexOf(kind);
  }

  /**
   * Without removals, the sets returned by reads must form a chain of subsets. Every useful state must fit into that
   * chain, between two consecutive reads.
   */
  outlook({ dueAt }: SearchedTimes): (state: number) => boolean {
    if (this.#operations.some(({ input }) => input.kind === "remove")) return () => true;
    const reads = this.#readResults
      .filter((read, operation): read is State => read !== undefined && dueAt(operation) < Infinity)
      .sort((left, right) => left.size - right.size);
    const isChain = reads.every((read, index) => index === 0 || isSubset(reads[index - 1] ?? EMPTY, read));
    if (!isChain) return () => false;
    return (state) => {
      const current = this.#states[state] ?? EMPTY;
      const smaller = countWhile(reads, ({ size }) => size <= current.size);
      const [before, after] = [reads[smaller - 1], reads[smaller]];
      return (before === undefined || isSubset(before, current)) && (after === undefined || isSubset(current, after));
    };
  }

  bytesHeld(): number {
    return this.#bytes;
  }

  describeState(state: number): string {
    const { bits, size } = this.#states[state] ?? EMPTY;
    const shown: string[] = [];
    for (let element = 0; shown.length < Math.min(size, ELEMENTS_SHOWN); element++) {
      if (hasBit(bits, element)) shown.push(describeValue(this.#values[element]));
    }
    return `{${shown.join(", ")}${size > shown.length ? `, ... ${size} in all` : ""}}`;
  }

  #stateOf(values: readonly CellValue[]): State {
    const elements = [...new Set(values.map((value) => this.#internValue(value)))];
    const hash = elements.reduce((sum, element) => sum ^ hashOf(element), 0);
    return { bits: bitsOf(elements), size: elements.length, hash };
  }

  #internState(state: State): number {
    const candidates = this.#byHash.get(state.hash) ?? [];
    const known = candidates.find((number) => this.#states[number]?.bits === state.bits);
    if (known !== undefined) return known;
    const number = this.#states.push(state) - 1;
    this.#byHash.set(state.hash, [...candidates, number]);
    this.#bytes += this.#values.length / 8 + 200;
    return number;
  }

  #internValue(value: CellValue): number {
    const name = JSON.stringify(value ?? null);
    const number = this.#valueNumbers.get(name) ?? this.#values.push(value) - 1;
    this.#valueNumbers.set(name, number);
    return number;
  }
}

const KINDS: readonly SetInput["kind"][] = ["read", "add", "remove", "contains"];

const ELEMENTS_SHOWN = 12;

function toggled({ bits, size, hash }: State, element: number): State {
  const change = hasBit(bits, element) ? -1 : 1;
  return { bits: bits ^ (1n << BigInt(element)), size: size + change, hash: hash ^ hashOf(element) };
}

function isSubset(part: State, whole: State): boolean {
  return (part.bits & whole.bits) === part.bits;
}

function hasBit(bits: bigint, element: number): boolean {
  return ((bits >> BigInt(element)) & 1n) === 1n;
}

/** Builds the bitmap from hexadecimal digits, which is faster than setting the bits of a bigint one by one. */
function bitsOf(elements: readonly number[]): bigint {
  const highest = elements.reduce((high, element) => Math.max(high, element), 0);
  const digits = new Uint8Array((highest >> 2) + 1);
  for (const element of elements) {
    const index = digits.length - 1 - (element >> 2);
    digits[index] = (digits[index] ?? 0) | (1 << (element & 3));
  }
  return BigInt(`0x${Array.from(digits, (digit) => digit.toString(16)).join("")}`);
}

/** Scatters an element over 32 bits (the finalizer of MurmurHash3). */
function hashOf(element: number): number {
  let hash = Math.imul(element + 1, 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
