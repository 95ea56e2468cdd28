// The state machine of the transactions model. A state represents the whole store, with one value ID per key.

import { unreachable } from "../../../base/index.ts";
import type { Operation } from "../history.ts";
import { ILLEGAL, type Machine, type SearchedTimes, type StateFacts } from "../model.ts";
import { type CellValue, describeValue, notationOf } from "./cell-value.ts";
import { type EncodedValue, SeenValues, UNSEEN } from "./seen-values.ts";
import type { TransactionInput, TransactionOutput, TransactionStep } from "./transaction.ts";

type Transaction = Operation<TransactionInput, TransactionOutput>;

const READ = 0;
const READ_ANY = 1;
const WRITE = 2;
const APPEND = 3;
const CAS = 4;
const CAS_REFUSED = 5;

interface CompiledStep {
  readonly code: number;
  /** The ID of the key. */
  readonly key: number;
  /** The ID of the value that is read, written or expected, or of the appended element. */
  readonly operand: number;
  /** The ID of the value that a compare-and-set writes. */
  readonly newValue: number;
}

/** The observed values of a key, and the kinds of update that it receives. */
interface StoreKey {
  readonly name: CellValue;
  readonly values: SeenValues;
  /** If false, the key is an append-only list. */
  isWritten: boolean;
  isAppended: boolean;
}

/** Interns each store, an array of value IDs indexed by key, and uses its index as the state. */
export class StoreMachine implements Machine {
  readonly initialState: number;
  readonly facts: StateFacts;
  readonly #transactions: readonly (readonly CompiledStep[])[];
  readonly #hasReturned: readonly boolean[];
  readonly #effects: readonly number[];
  readonly #keys: StoreKey[] = [];
  readonly #keyNumbers = new Map<string, number>();
  readonly #elements: CellValue[] = [];
  readonly #elementNumbers = new Map<CellValue, number>();
  /** Maps and sets by their element IDs, so that a state is described in their notation. */
  readonly #originals = new Map<string, CellValue>();
  readonly #stores: (readonly number[])[] = [];
  readonly #storeNumbers = new Map<string, number>();
  /** Caches the result of `step` for each state and operation. */
  readonly #stepCache = new Map<number, number>();

  constructor(operations: readonly Transaction[], initial: CellValue) {
    const seen = operations.map(({ input, returned }) =>
      input.steps.map((step, index) => this.#recordStep(step, returned && { output: returned.output[index] })),
    );
    const initialStore = this.#keys.map((key) => key.values.add(this.#encode(initial)));
    for (const key of this.#keys) key.isWritten ||= initialStore[0] !== 0;
    this.#transactions = operations.map(({ input }, operation) =>
      input.steps.map((step, index) => this.#compile(step, seen[operation]?.[index])),
    );
    this.#effects = internAll(operations.map(({ input }) => JSON.stringify(input)));
    this.#hasReturned = operations.map(({ returned }) => returned !== undefined);
    this.facts = this.#factsOfRegisters();
    this.initialState = this.#internStore(initialStore);
  }

  step(state: number, operation: number): number {
    // Both factors stay far below 2^26, so that the sum is exact.
    const cacheKey = state * this.#transactions.length + operation;
    const known = this.#stepCache.get(cacheKey);
    if (known !== undefined) return known;
    const after = this.#apply(state, operation);
    this.#stepCache.set(cacheKey, after);
    return after;
  }

  isRead(operation: number): boolean {
    return this.#steps(operation).every(({ code }) => code === READ || code === READ_ANY || code === CAS_REFUSED);
  }

  isBlind(operation: number): boolean {
    const steps = this.#steps(operation);
    return steps.every(({ code }) => code === WRITE) && new Set(steps.map(({ key }) => key)).size === this.#keys.length;
  }

  effectOf(operation: number): number {
    return this.#effects[operation] ?? operation;
  }

  /** An append-only list must be a prefix or an extension of every value that is read from its key. */
  outlook({ dueAt }: SearchedTimes): (state: number) => boolean {
    const viable = this.#keys.map(({ values }) => new Uint8Array(values.size).fill(1));
    const viableIfExtended = this.#keys.map(({ values }) => new Uint8Array(values.size).fill(1));
    const read = new Map<string, CompiledStep>();
    this.#transactions.forEach((steps, operation) => {
      if (dueAt(operation) === Infinity) return;
      for (const step of steps) {
        if (step.code === READ && this.#keys[step.key]?.isWritten === false)
          read.set(`${step.key} ${step.operand}`, step);
      }
    });
    for (const { key, operand } of read.values()) {
      const related = this.#keys[key]?.values.prefixesAndExtensions(operand);
      related?.from.forEach((isExtension, value) => {
        if (isExtension === 1) return;
        (viableIfExtended[key] ?? [])[value] = 0;
        if (related.before[value] === 0) (viable[key] ?? [])[value] = 0;
      });
    }
    return (state) =>
      (this.#stores[state] ?? []).every((value, key) => {
        if (this.#keys[key]?.isWritten !== false) return true;
        return value >= 0 ? viable[key]?.[value] === 1 : viableIfExtended[key]?.[lastSeenPrefix(value)] === 1;
      });
  }

  /**
   * The facts "key holds value", for keys that are written and never appended to. There, each value needs an operation
   * that writes it.
   */
  #factsOfRegisters(): StateFacts {
    const isRegister = this.#keys.map(({ isWritten, isAppended }) => isWritten && !isAppended);
    const offsets = [0];
    for (const { values } of this.#keys) offsets.push((offsets.at(-1) ?? 0) + values.size);
    const factOf = (key: number, value: number): number => (offsets[key] ?? 0) + value;
    const toFacts = (values: ReadonlyMap<number, number>): readonly number[] =>
      Array.from(values).flatMap(([key, value]) => (isRegister[key] && value !== UNSEEN ? [factOf(key, value)] : []));
    return {
      of: (state) => toFacts(new Map(this.#stores[state]?.entries())),
      lost: (before, after) => {
        const newStore = this.#stores[after] ?? [];
        const lostFacts: number[] = [];
        this.#stores[before]?.forEach((value, key) => {
          if (value !== newStore[key] && isRegister[key] && value !== UNSEEN) lostFacts.push(factOf(key, value));
        });
        return lostFacts;
      },
      needs: (operation) => {
        const found = new Map<number, number>();
        for (const { code, key, operand } of this.#steps(operation)) {
          if (!found.has(key)) found.set(key, code === READ || code === CAS ? operand : UNSEEN);
        }
        return toFacts(found);
      },
      makes: (operation) => {
        const written = new Map<number, number>();
        for (const { code, key, operand, newValue } of this.#steps(operation)) {
          if (code === WRITE) written.set(key, operand);
          if (code === CAS) written.set(key, newValue);
        }
        return toFacts(written);
      },
    };
  }

  bytesHeld(): number {
    // Each store is kept as an array and as a string key. Each cached step is a map entry.
    return (
      this.#stores.length * (16 * this.#keys.length + 200) + this.#stepCache.size * 40 + this.#elements.length * 200
    );
  }

  describeState(state: number): string {
    const described = (this.#stores[state] ?? []).map((value, key) => {
      const { name, values, isWritten } = this.#keys[key] ?? { name: "", values: undefined, isWritten: true };
      if (value >= 0) return `${describeValue(name)}: ${describeValue(this.#decode(values?.valueOf(value) ?? []))}`;
      if (isWritten || lastSeenPrefix(value) === 0) return `${describeValue(name)}: a value that was never read`;
      const seen = describeValue(this.#decode(values?.valueOf(lastSeenPrefix(value)) ?? []));
      return `${describeValue(name)}: ${seen} and more`;
    });
    return `{${described.join(", ")}}`;
  }

  #steps(operation: number): readonly CompiledStep[] {
    return this.#transactions[operation] ?? [];
  }

  #apply(state: number, operation: number): number {
    const store = [...(this.#stores[state] ?? [])];
    for (const { code, key, operand, newValue } of this.#steps(operation)) {
      const current = store[key] ?? 0;
      switch (code) {
        case READ:
          if (current !== operand) return ILLEGAL;
          break;
        case CAS_REFUSED:
          if (current === operand) return ILLEGAL;
          break;
        case WRITE:
          store[key] = operand;
          break;
        case APPEND:
          store[key] = this.#append(current, key, operand);
          break;
        case CAS:
          // A transaction with an unknown outcome may have failed its comparison, which leaves the state unchanged.
          if (current !== operand) return this.#hasReturned[operation] === true ? ILLEGAL : state;
          store[key] = newValue;
          break;
        default:
          break;
      }
    }
    return this.#internStore(store);
  }

  #append(current: number, key: number, element: number): number {
    const { values, isWritten } = this.#keys[key] ?? {};
    if (current < 0 || values === undefined) return current;
    const longer = values.append(current, element);
    return longer === UNSEEN && isWritten === false ? unseenExtensionId(current) : longer;
  }

  /** Records how a step updates its key. Returns the ID of the value that the step read or expects, if any. */
  #recordStep(step: TransactionStep, returned: { readonly output: CellValue } | undefined): number | undefined {
    const key = this.#keys[this.#internKey(step.key)];
    if (key === undefined) return undefined;
    if (step.kind === "read") return returned && key.values.add(this.#encode(returned.output));
    if (step.kind === "append") key.isAppended = true;
    else key.isWritten = true;
    return step.kind === "cas" ? key.values.add(this.#encode(step.from)) : undefined;
  }

  /** `seen` is the ID of the value that the step read or expects. */
  #compile(step: TransactionStep, seen: number | undefined): CompiledStep {
    const key = this.#internKey(step.key);
    const values = this.#keys[key]?.values ?? new SeenValues();
    const numberOf = (value: CellValue): number => values.find(this.#encode(value));
    switch (step.kind) {
      case "read":
        return { code: seen === undefined ? READ_ANY : READ, key, operand: seen ?? 0, newValue: 0 };
      case "write":
        return { code: WRITE, key, operand: numberOf(step.value), newValue: 0 };
      case "append":
        return { code: APPEND, key, operand: this.#internElement(step.value), newValue: 0 };
      case "cas":
        return { code: step.isRefused ? CAS_REFUSED : CAS, key, operand: seen ?? 0, newValue: numberOf(step.to) };
      default:
        return unreachable(step);
    }
  }

  #internKey(name: CellValue): number {
    const text = JSON.stringify(name) ?? "";
    const number =
      this.#keyNumbers.get(text) ??
      this.#keys.push({ name, values: new SeenValues(), isWritten: false, isAppended: false }) - 1;
    this.#keyNumbers.set(text, number);
    return number;
  }

  #encode(value: CellValue): EncodedValue {
    if (value === undefined || value === null) return [];
    if (!Array.isArray(value)) return this.#internElement(value);
    const elements = value.map((element: CellValue) => this.#internElement(element));
    if (notationOf(value) !== undefined) this.#originals.set(elements.join(), value);
    return elements;
  }

  #decode(value: EncodedValue): CellValue {
    if (typeof value === "number") return this.#elements[value];
    if (value.length === 0) return null;
    return this.#originals.get(value.join()) ?? value.map((element) => this.#elements[element]);
  }

  #internElement(value: CellValue): number {
    // Lists are keyed by their JSON. The prefixes keep that JSON from colliding with a string value.
    const name = Array.isArray(value)
      ? `list ${JSON.stringify(value)}`
      : typeof value === "string"
        ? `text ${value}`
        : value;
    const number = this.#elementNumbers.get(name) ?? this.#elements.push(value) - 1;
    this.#elementNumbers.set(name, number);
    return number;
  }

  #internStore(store: readonly number[]): number {
    const name = store.join();
    const number = this.#storeNumbers.get(name) ?? this.#stores.push(store) - 1;
    this.#storeNumbers.set(name, number);
    return number;
  }
}

/** Returns the ID of an unobserved list whose longest observed prefix is `value`. The ID never equals UNSEEN. */
function unseenExtensionId(value: number): number {
  return -2 - value;
}

function lastSeenPrefix(value: number): number {
  return -2 - value;
}

/** Equal texts get equal numbers. */
function internAll(texts: readonly string[]): readonly number[] {
  const numbers = new Map<string, number>();
  return texts.map((text) => {
    const number = numbers.get(text) ?? numbers.size;
    numbers.set(text, number);
    return number;
  });
}
