// A column of numbers that grows: a million of them take a few megabytes, and are read without touching an object each.

type Numbers = Float64Array | Uint32Array | Uint16Array | Uint8Array;

/** Appended to like an array, read through `values`, which holds `length` numbers and unused room behind them. */
export class Column<T extends Numbers> {
  #values: T;
  #length = 0;
  readonly #make: new (
    length: number,
  ) => T;

  constructor(make: new (length: number) => T) {
    this.#make = make;
    this.#values = new make(1024);
  }

  get length(): number {
    return this.#length;
  }

  /** Another array after each growth: don't keep it. */
  get values(): T {
    return this.#values;
  }

  push(value: number): void {
    if (this.#length === this.#values.length) {
      const grown = new this.#make(this.#length * 2);
      grown.set(this.#values);
      this.#values = grown;
    }
    this.#values[this.#length++] = value;
  }
}
