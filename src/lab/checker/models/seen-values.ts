// The observed values of one key, and their prefixes. The search treats all other values as one, because no operation
// can distinguish them.

/** A value that no operation saw, and that can't grow into one that was seen. */
export const UNSEEN = -1;

/** A value encoded as element IDs: an array for a list, or a single ID for a scalar. */
export type EncodedValue = readonly number[] | number;

/** Stored instead of a prefix ID to mark a scalar. */
const SCALAR = -1;

/** The upper bound of element IDs, which lets a list ID and an element ID be packed into one safe integer. */
const ELEMENTS_MAX = 0x4000000;

/** Assigns IDs to values. ID 0 is nil or the empty list. Lists form a trie: each is a prefix plus one element. */
export class SeenValues {
  readonly #prefixes = [SCALAR];
  readonly #elements = [SCALAR];
  readonly #lists = new Map<number, number>();
  readonly #scalars = new Map<number, number>();

  get size(): number {
    return this.#prefixes.length;
  }

  /** Assigns IDs to an observed value and all its prefixes. Returns the value's ID. */
  add(value: EncodedValue): number {
    if (typeof value === "number") return this.#scalars.get(value) ?? this.#addScalar(value);
    let list = 0;
    for (const element of value) {
      const edgeKey = list * ELEMENTS_MAX + element;
      const next = this.#lists.get(edgeKey) ?? this.#push(list, element);
      this.#lists.set(edgeKey, next);
      list = next;
    }
    return list;
  }

  /** Returns the ID of a written value, or UNSEEN. */
  find(value: EncodedValue): number {
    if (typeof value !== "number") return value.reduce((list, element) => this.append(list, element), 0);
    // An append turns a scalar into a list, so the scalar needs an ID if an observed list starts with it.
    return this.#scalars.get(value) ?? (this.append(0, value) === UNSEEN ? UNSEEN : this.#addScalar(value));
  }

  /** Returns the ID of `value` with `element` appended, or UNSEEN. */
  append(value: number, element: number): number {
    if (value === UNSEEN) return UNSEEN;
    const isScalar = value !== 0 && this.#prefixes[value] === SCALAR;
    const list = isScalar ? this.append(0, this.#elements[value] ?? 0) : value;
    return list === UNSEEN ? UNSEEN : (this.#lists.get(list * ELEMENTS_MAX + element) ?? UNSEEN);
  }

  /** Decodes an ID. */
  valueOf(number: number): EncodedValue {
    const element = this.#elements[number] ?? 0;
    if (number !== 0 && this.#prefixes[number] === SCALAR) return element;
    const list: number[] = [];
    for (let at = number; at > 0; at = this.#prefixes[at] ?? 0) list.push(this.#elements[at] ?? 0);
    return list.reverse();
  }

  /** Marks the proper prefixes of a value in `before`, and the value itself and its extensions in `from`. */
  prefixesAndExtensions(number: number): { readonly before: Uint8Array; readonly from: Uint8Array } {
    const before = new Uint8Array(this.size);
    const from = new Uint8Array(this.size);
    for (let at = number; at > 0; at = this.#prefixes[at] ?? 0) before[at] = 1;
    before[0] = 1;
    before[number] = 0;
    from[number] = 1;
    // A list has a higher ID than its prefix, so one pass suffices.
    for (let at = 1; at < this.size; at++) {
      if (from[this.#prefixes[at] ?? 0] === 1) from[at] = 1;
    }
    return { before, from };
  }

  #addScalar(value: number): number {
    const number = this.#push(SCALAR, value);
    this.#scalars.set(value, number);
    return number;
  }

  #push(prefix: number, element: number): number {
    this.#elements.push(element);
    return this.#prefixes.push(prefix) - 1;
  }
}
