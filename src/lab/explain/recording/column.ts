// A growable typed array, which stores a million numbers in a few megabytes without allocating an object per row.

type Numbers = Float64Array | Uint32Array | Uint16Array | Uint8Array;

/** The first `length` numbers of `values` are valid; the rest is spare capacity. */
export class Column<T extends Numbers> {
  #values: T;
  #length = 0;
  readonly #arrayType: new (
    length: number,
  ) => T;

  constructor(arrayType: new (length: number) => T) {
    this.#arrayType = arrayType;
    this.#values = new arrayType(1024);
  }

  get length(): number {
    return this.#length;
  }

  /** `push` may replace the array, so don't keep it. */
  get values(): T {
    return this.#values;
  }

  push(value: number): void {
    if (this.#length === this.#values.length) {
      const grown = new this.#arrayType(this.#length * 2);
      grown.set(this.#values);
      this.#values = grown;
    }
    this.#values[this.#length++] = value;
  }
}
