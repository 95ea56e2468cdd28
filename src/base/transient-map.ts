// A map for values that come and go by the thousand each second, such as requests in flight.
//
// Problem: V8 replaces the table of a Map when it is full of deleted entries, and the old table keeps its values and
// points to the new one. Once one of these tables has reached the old space, it keeps all later ones alive until the
// next full collection, and with them the state of nearly every request: 2 kB per put, which the collector then copies
// twice and marks.
//
// Idea: the tables hold only cells, and a cell is emptied when its entry is deleted.

interface Cell<Value> {
  value: Value | undefined;
}

/** Like Map, it iterates in insertion order, and may be modified during iteration. */
export class TransientMap<Key, Value extends object> {
  private readonly cells = new Map<Key, Cell<Value>>();

  get size(): number {
    return this.cells.size;
  }

  has(key: Key): boolean {
    return this.cells.has(key);
  }

  get(key: Key): Value | undefined {
    return this.cells.get(key)?.value;
  }

  set(key: Key, value: Value): void {
    this.cells.set(key, { value });
  }

  /** Deletes the entry and returns its value, if any. */
  delete(key: Key): Value | undefined {
    const cell = this.cells.get(key);
    if (cell === undefined) return undefined;
    const { value } = cell;
    cell.value = undefined;
    this.cells.delete(key);
    return value;
  }

  keys(): Iterable<Key> {
    return this.cells.keys();
  }

  *values(): Generator<Value, void, undefined> {
    for (const { value } of this.cells.values()) if (value !== undefined) yield value;
  }
}
