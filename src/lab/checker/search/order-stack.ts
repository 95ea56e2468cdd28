// The linearization that a search has built so far. See position.ts for the meaning of "absorbed".

/** Operations in the order in which they take effect, in the search's numbering. */
export type OperationOrder = Int32Array;

/** The key of an operation that takes effect at its own position in the stack. */
const NOT_ABSORBED = -1;

/**
 * Holds operations in the order in which the search placed them. An operation that is placed with `pushAbsorbed` takes
 * effect earlier, at the depth where it was absorbed. `order` moves it there.
 */
export class OrderStack {
  readonly #operations: Int32Array;
  /** For each stack entry, NOT_ABSORBED or the sort key of an absorbed operation. */
  readonly #keys: Int32Array;
  #depth = 0;
  /** For each operation, its sort key if it is absorbed, and 0 otherwise. */
  readonly #absorbedAt: Int32Array;
  readonly #absorbed: Int32Array;
  #absorbedCount = 0;

  constructor(operationCount: number) {
    this.#operations = new Int32Array(operationCount);
    this.#keys = new Int32Array(operationCount);
    this.#absorbedAt = new Int32Array(operationCount);
    this.#absorbed = new Int32Array(operationCount);
  }

  /** The number of placed operations. */
  get depth(): number {
    return this.#depth;
  }

  /** The number of absorbed operations, whether placed or not. */
  get absorbedCount(): number {
    return this.#absorbedCount;
  }

  /** The most recently placed operation, or -1 if the stack is empty. */
  get last(): number {
    return this.#depth === 0 ? -1 : (this.#operations[this.#depth - 1] ?? 0);
  }

  /** Places an operation that takes effect now. */
  push(operation: number): void {
    this.#operations[this.#depth] = operation;
    this.#keys[this.#depth] = NOT_ABSORBED;
    this.#depth += 1;
  }

  /** Places an operation that took effect when it was absorbed. */
  pushAbsorbed(operation: number): void {
    this.#operations[this.#depth] = operation;
    this.#keys[this.#depth] = this.#absorbedAt[operation] ?? 0;
    this.#depth += 1;
  }

  /** Removes and returns the most recently placed operation. */
  pop(): number {
    this.#depth -= 1;
    return this.#operations[this.#depth] ?? 0;
  }

  /**
   * Records that an operation could take effect now, unobserved. `isOverwritten` means that the next pushed operation
   * overwrites it.
   */
  absorb(operation: number, isOverwritten: boolean): void {
    // At each depth, operations that leave the state unchanged sort first, then overwritten operations, and then the
    // operation that is pushed at that depth.
    this.#absorbedAt[operation] = 3 * this.#depth + (isOverwritten ? 2 : 1);
    this.#absorbed[this.#absorbedCount] = operation;
    this.#absorbedCount += 1;
  }

  /** Undoes the most recent `absorb`, and returns its operation. */
  unabsorb(): number {
    this.#absorbedCount -= 1;
    const operation = this.#absorbed[this.#absorbedCount] ?? 0;
    this.#absorbedAt[operation] = 0;
    return operation;
  }

  /** Whether an operation is absorbed. */
  isAbsorbed(operation: number): boolean {
    return this.#absorbedAt[operation] !== 0;
  }

  /** Returns the placed operations in the order in which they take effect. */
  order(): OperationOrder {
    return sortByKey(this.#operations.subarray(0, this.#depth), this.#keys);
  }
}

/** Sorts by key with a counting sort. No key exceeds 3 * (length + 1). */
function sortByKey(operations: Int32Array, keys: Int32Array): OperationOrder {
  const keyAt = (depth: number): number => {
    const key = keys[depth] ?? NOT_ABSORBED;
    return key === NOT_ABSORBED ? 3 * depth + 3 : key;
  };
  const offsets = new Int32Array(3 * operations.length + 5);
  operations.forEach((_, depth) => {
    const after = keyAt(depth) + 1;
    offsets[after] = (offsets[after] ?? 0) + 1;
  });
  for (let key = 1; key < offsets.length; key++) offsets[key] = (offsets[key] ?? 0) + (offsets[key - 1] ?? 0);
  const sorted = new Int32Array(operations.length);
  operations.forEach((operation, depth) => {
    const key = keyAt(depth);
    const index = offsets[key] ?? 0;
    sorted[index] = operation;
    offsets[key] = index + 1;
  });
  return sorted;
}
