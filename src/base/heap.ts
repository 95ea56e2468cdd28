// A priority queue.

/**
 * A binary heap: adding an item and removing the first take logarithmic time. Items of equal priority leave in no
 * particular order.
 */
export class Heap<Item extends object> {
  private readonly isBefore: (one: Item, other: Item) => boolean;
  /** Invariant: no item is before its parent at (index - 1) >> 1. */
  private readonly items: Item[] = [];

  constructor(isBefore: (one: Item, other: Item) => boolean) {
    this.isBefore = isBefore;
  }

  get size(): number {
    return this.items.length;
  }

  get first(): Item | undefined {
    return this.items[0];
  }

  push(item: Item): void {
    const items = this.items;
    let index = items.push(item) - 1;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const parentItem = items[parent];
      if (parentItem === undefined || !this.isBefore(item, parentItem)) break;
      items[index] = parentItem;
      index = parent;
    }
    items[index] = item;
  }

  /** Removes and returns the first item. */
  pop(): Item | undefined {
    const { first } = this;
    const last = this.items.pop();
    if (last !== undefined && this.items.length > 0) this.siftDown(last);
    return first;
  }

  /** Replaces the root with `item`, and moves it down until the heap order is restored. */
  private siftDown(item: Item): void {
    const items = this.items;
    let index = 0;
    for (;;) {
      let child = 2 * index + 1;
      let childItem = items[child];
      if (childItem === undefined) break;
      const right = items[child + 1];
      if (right !== undefined && this.isBefore(right, childItem)) {
        childItem = right;
        child++;
      }
      if (!this.isBefore(childItem, item)) break;
      items[index] = childItem;
      index = child;
    }
    items[index] = item;
  }
}
