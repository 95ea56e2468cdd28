// A doubly linked list, for queues whose callers can leave early. A Set also keeps its order, but finding its first
// item becomes slow after many deletions.

/** The links of an item, which can be in one list at a time. Both are undefined in a new item. */
export interface Linked<Item> {
  previous: Item | undefined;
  next: Item | undefined;
}

export class LinkedList<Item extends Linked<Item>> {
  first: Item | undefined;
  private last: Item | undefined;

  append(item: Item): void {
    item.previous = this.last;
    if (this.last === undefined) this.first = item;
    else this.last.next = item;
    this.last = item;
  }

  /** Removes an item that is in the list. The item keeps its links, so that an iteration can continue from it. */
  remove({ previous, next }: Item): void {
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
  }
}
