// Models: the sequential objects that histories are checked against. For the search, a model is compiled into a machine
// over small integers.

import type { Operation } from "./history.ts";

/** The result of a step that the object doesn't allow. */
export const ILLEGAL = -1;

/**
 * A state machine whose states and operations are integers, compiled for one part of one history. It is the search's
 * only view of the model, and is called millions of times per second. Most methods are hints for pruning the search.
 */
export interface Machine {
  readonly initialState: number;
  /**
   * Applies `operation`, an index into the compiled operations, and returns the next state. Returns ILLEGAL if the
   * recorded output is impossible in `state`. If the outcome is unknown, any output is accepted. Equal states must have
   * equal numbers.
   */
  step(state: number, operation: number): number;
  /** Whether the operation never changes the state. The search places such operations as early as possible. */
  isRead(operation: number): boolean;
  /**
   * Whether the operation is a blind write: legal in every state, and always resulting in the same state. Returning
   * false is always safe.
   */
  isBlind(operation: number): boolean;
  /** Whether the operation is legal in every state. Defaults to `isBlind`. */
  isAlwaysPossible?(operation: number): boolean;
  /**
   * Whether the operation creates no revision if it leaves the state unchanged, like deleting an absent key in etcd. By
   * default, only reads create no revision.
   */
  mayFindNothing?(operation: number): boolean;
  /**
   * Identifies the effect of a blind write or an operation with an unknown outcome. Operations with equal numbers must
   * be interchangeable in every state. Returning a different number for each operation is always safe.
   */
  effectOf(operation: number): number;
  /**
   * The only state in which a completed operation is legal, or -1 if there may be several. Together with `makes`, this
   * lets the search backtrack early. The default is -1, which is always safe.
   */
  needs?(operation: number): number;
  /** The only new state that the operation can produce, or -1 if there is none. `needs` relies on this or `growth`. */
  makes?(operation: number): number;
  /**
   * Returns a predicate that says whether all required operations could still take effect from a given state. The
   * predicate is created once per search and called after each choice. The default always returns true, which is safe.
   */
  outlook?(times: SearchedTimes): (state: number) => boolean;
  /** Whether all operations except reads are legal in every state and commute. Defaults to false. */
  readonly isCommutative?: boolean;
  /** Replaces `needs` and `makes` if a state has independent components, such as the keys of a store. */
  readonly facts?: StateFacts | undefined;
  /** For machines whose operations extend the state, as appends do, so that `makes` can't list their results. */
  readonly growth?: StateGrowth | undefined;
  /**
   * A state that is never worth entering: any operation that is legal in it is legal in every state, and only blind
   * writes leave it. Undefined or ILLEGAL if there is no such state.
   */
  readonly deadState?: number;
  /**
   * Whether the operation is only a step of a longer one, which ends with a later operation that has the same times.
   * Violations are reported for the last step. Defaults to false.
   */
  isContinued?(operation: number): boolean;
  /** The approximate memory used by the states created so far, in bytes. Omit it if memory use is constant. */
  bytesHeld?(): number;
  /** Formats a state for explanations. */
  describeState(state: number): string;
}

/** The interval in which each operation can take effect, as positions in the sequence of all calls and returns. */
export interface SearchedTimes {
  calledAt(operation: number): number;
  /** The position by which the operation must have taken effect, or Infinity if it is optional. */
  dueAt(operation: number): number;
}

/** The facts that hold in a state, as numbers. For a store, a fact is that a key holds a value. */
export interface StateFacts {
  of(state: number): readonly number[];
  /** The facts that hold in `before` but not in `after`. */
  lost(before: number, after: number): readonly number[];
  /** The facts that a completed operation requires. Returning a subset is always safe. */
  needs(operation: number): readonly number[];
  /** All facts that an operation may establish. */
  makes(operation: number): readonly number[];
}

/** Describes which states are reachable through operations that extend the state, such as appends. */
export interface StateGrowth {
  /** Whether `state` may be extended to `later`. Returning true is always safe. */
  into(state: number, later: number): boolean;
  /** The directly written states (see `makes`) that may be extended to `state`. */
  beginningsOf(state: number): readonly number[];
}

/** A part of a history that can be checked alone: a history is linearizable when all its parts are. */
export interface Part<Input, Output> {
  /** A label such as `key "a"`. Empty if the history has only one part. */
  readonly name: string;
  readonly operations: readonly Operation<Input, Output>[];
}

/**
 * Returns the claimed position of an operation in the linearization. Reads sort after writes at the same position.
 * Returning undefined claims that the operation had no effect, which is allowed only if its outcome is unknown.
 */
export type PlaceOf<Input, Output> = (operation: Operation<Input, Output>) => number | undefined;

/** A sequential object to check histories against. */
export interface Model<Input, Output> {
  readonly name: string;
  /** Splits a history into parts that do not influence each other, for example one for each key. */
  partition(history: readonly Operation<Input, Output>[]): readonly Part<Input, Output>[];
  /** Makes the machine for one part. */
  compile(operations: readonly Operation<Input, Output>[]): Machine;
  /**
   * Optionally derives a likely order from the outputs of one part. The checker verifies the order, and skips the
   * search if it is legal. To locate a violation, it also passes prefixes of the part, in which the pending operations
   * return at Infinity and may be omitted.
   */
  suggest?(operations: readonly Operation<Input, Output>[]): PlaceOf<Input, Output> | undefined;
  /** Formats an operation and its output: `get("a") -> "1"`. */
  describe(operation: Operation<Input, Output>): string;
}

/** A simpler way to define a model, with states of any type. `modelOf` converts it to a Model. */
export interface Specification<State, Input, Output> {
  readonly name: string;
  readonly initialState: State;
  /**
   * Returns the state after the operation, or undefined if the operation is illegal in `state`. `returned` is undefined
   * if the outcome is unknown. Must not modify `state`.
   */
  step(state: State, input: Input, returned: { readonly output: Output } | undefined): State | undefined;
  /** Returns a 32-bit integer. Equal states must have equal hashes. */
  hash(state: State): number;
  equal(left: State, right: State): boolean;
  /** Whether the operation never changes the state. */
  isRead(input: Input): boolean;
  /** Whether the operation is legal in every state and always results in the same state. Defaults to false. */
  isBlind?(input: Input): boolean;
  describe(operation: Operation<Input, Output>): string;
  describeState(state: State): string;
  /** Splits the history into independent parts. By default, the history is a single part. */
  partition?(history: readonly Operation<Input, Output>[]): readonly Part<Input, Output>[];
}

/** Builds a Model from a specification. States are numbered as the search encounters them. */
export function modelOf<State, Input, Output>(
  specification: Specification<State, Input, Output>,
): Model<Input, Output> {
  return {
    name: specification.name,
    partition: (history) => specification.partition?.(history) ?? [{ name: "", operations: history }],
    compile: (operations) => new InterpretedMachine(specification, operations),
    describe: (operation) => specification.describe(operation),
  };
}

/**
 * Splits a history by a property of its operations, in order of first appearance. `nameOf` names the part of each
 * value.
 */
export function partitionBy<Input, Output>(
  history: readonly Operation<Input, Output>[],
  { keyOf, nameOf }: { keyOf: (input: Input) => string; nameOf: (key: string) => string },
): readonly Part<Input, Output>[] {
  const groups = new Map<string, Operation<Input, Output>[]>();
  for (const operation of history) {
    const key = keyOf(operation.input);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [operation]);
    else group.push(operation);
  }
  return [...groups].map(([key, operations]) => ({ name: nameOf(key), operations }));
}

class InterpretedMachine<State, Input, Output> implements Machine {
  readonly initialState: number;
  readonly #specification: Specification<State, Input, Output>;
  readonly #operations: readonly Operation<Input, Output>[];
  readonly #states: State[] = [];
  readonly #idsByHash = new Map<number, number[]>();

  constructor(specification: Specification<State, Input, Output>, operations: readonly Operation<Input, Output>[]) {
    this.#specification = specification;
    this.#operations = operations;
    this.initialState = this.#internState(specification.initialState);
  }

  step(state: number, operation: number): number {
    const { input, returned } = this.#operation(operation);
    const after = this.#specification.step(this.#state(state), input, returned);
    return after === undefined ? ILLEGAL : this.#internState(after);
  }

  isRead(operation: number): boolean {
    return this.#specification.isRead(this.#operation(operation).input);
  }

  isBlind(operation: number): boolean {
    return this.#specification.isBlind?.(this.#operation(operation).input) ?? false;
  }

  effectOf(operation: number): number {
    return operation;
  }

  describeState(state: number): string {
    return this.#specification.describeState(this.#state(state));
  }

  #operation(index: number): Operation<Input, Output> {
    const operation = this.#operations[index];
    if (operation === undefined) throw new RangeError(`no operation ${index}`);
    return operation;
  }

  #state(number: number): State {
    // Every number was given out by #internState; the state itself may be undefined.
    return this.#states[number] as State;
  }

  #internState(state: State): number {
    const hash = this.#specification.hash(state);
    const candidates = this.#idsByHash.get(hash) ?? [];
    const known = candidates.find((number) => this.#specification.equal(this.#state(number), state));
    if (known !== undefined) return known;
    const number = this.#states.push(state) - 1;
    this.#idsByHash.set(hash, [...candidates, number]);
    return number;
  }
}
