// The counter model, with add and read operations.

import type { Operation } from "../history.ts";
import { ILLEGAL, type Machine, type Model, type StateGrowth } from "../model.ts";

/** An operation on a counter. `by` may be negative. */
export type CounterInput = { readonly kind: "add"; readonly by: number } | { readonly kind: "read" };

/** The result of a read, or undefined for an add. */
export type CounterOutput = number | undefined;

/** A counter that starts at `initial`, which defaults to 0. */
export function counterModel({ initial = 0 }: { readonly initial?: number } = {}): Model<CounterInput, CounterOutput> {
  return {
    name: "counter",
    partition: (history) => [{ name: "", operations: history }],
    compile: (operations) => new CounterMachine(operations, initial),
    describe: ({ input, returned }) => {
      if (input.kind === "read") return `read() -> ${returned === undefined ? "unknown" : returned.output}`;
      return `add(${input.by})${returned === undefined ? " -> unknown" : ""}`;
    },
  };
}

/** A state is an index into the list of counter values encountered so far. */
class CounterMachine implements Machine {
  readonly initialState: number;
  readonly isCommutative = true;
  readonly growth: StateGrowth | undefined;
  readonly #operations: readonly Operation<CounterInput, CounterOutput>[];
  readonly #sums: number[] = [];
  readonly #stateIds = new Map<number, number>();

  constructor(operations: readonly Operation<CounterInput, CounterOutput>[], initial: number) {
    this.#operations = operations;
    this.initialState = this.#internSum(initial);
    const signs = operations.map(({ input }) => (input.kind === "add" ? Math.sign(input.by) : 0));
    const direction = signs.includes(-1) ? (signs.includes(1) ? 0 : -1) : 1;
    // A monotonic counter cannot return to an earlier value, so the search can backtrack once it overshoots a pending
    // read.
    if (direction !== 0) {
      this.growth = {
        into: (state, later) => direction * (this.#sumOf(later) - this.#sumOf(state)) >= 0,
        beginningsOf: () => [],
      };
    }
  }

  step(state: number, operation: number): number {
    const { input, returned } = this.#operations[operation] ?? {};
    if (input?.kind === "add") return this.#internSum(this.#sumOf(state) + input.by);
    return returned === undefined || returned.output === this.#sumOf(state) ? state : ILLEGAL;
  }

  isRead(operation: number): boolean {
    const input = this.#operations[operation]?.input;
    return input?.kind !== "add" || input.by === 0;
  }

  isBlind(): boolean {
    return false;
  }

  effectOf(operation: number): number {
    const input = this.#operations[operation]?.input;
    return input?.kind === "add" ? this.#internSum(input.by) : ILLEGAL;
  }

  needs(operation: number): number {
    const { input, returned } = this.#operations[operation] ?? {};
    if (this.growth === undefined || input?.kind !== "read" || returned?.output === undefined) return ILLEGAL;
    return this.#internSum(returned.output);
  }

  bytesHeld(): number {
    return this.#sums.length * 60;
  }

  describeState(state: number): string {
    return String(this.#sumOf(state));
  }

  #sumOf(state: number): number {
    return this.#sums[state] ?? 0;
  }

  #internSum(sum: number): number {
    const number = this.#stateIds.get(sum) ?? this.#sums.push(sum) - 1;
    this.#stateIds.set(sum, number);
    return number;
  }
}
