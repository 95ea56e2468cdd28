// A map from the ids of recent messages to values, in bounded memory. It holds more messages than are ever in flight at
// once.

const GENERATION_SIZE = 50_000;

/** The latest 50,000 values are always present; earlier ones may be. */
export class RecentMessages<Value> {
  // Two generations, because repeatedly deleting the oldest key of one Map is slow.
  #recent = new Map<number, Value>();
  #earlier: ReadonlyMap<number, Value> = new Map();

  set(id: number, value: Value): void {
    if (this.#recent.size >= GENERATION_SIZE) {
      this.#earlier = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(id, value);
  }

  get(id: number): Value | undefined {
    return this.#recent.get(id) ?? this.#earlier.get(id);
  }
}
