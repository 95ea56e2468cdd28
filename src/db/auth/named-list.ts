// The users or the roles of a cluster, in the order in which they are stored, with a lookup by name.
//
// The order is part of the replicated bytes. A list that was restored from a backup is in the byte order of its names,
// which differs from JavaScript's string order, and may repeat a name that was not valid UTF-8. It stays that way until
// `sort` is called. Of several items with one name, the last counts.
import { countWhile } from "../../base/index.ts";

export class NamedList<Item extends { readonly name: string }> {
  private readonly items: Item[];
  private readonly byName: Map<string, Item>;
  private isSorted: boolean;
  private copy: readonly Item[] | undefined;

  constructor(items: readonly Item[]) {
    this.items = [...items];
    this.byName = new Map(items.map((item) => [item.name, item]));
    this.isSorted = items.every(({ name }, at) => (items[at - 1]?.name ?? "") <= name);
  }

  /** An array that never changes. It is the same array until the list changes. */
  get all(): readonly Item[] {
    this.copy ??= [...this.items];
    return this.copy;
  }

  get(name: string): Item | undefined {
    return this.byName.get(name);
  }

  /** Sorts the list, and adds the item or replaces the one with its name. */
  set(item: Item): void {
    this.sort();
    const at = this.lastAtOrBefore(item.name);
    if (this.byName.has(item.name)) this.items[at] = item;
    else this.items.splice(at + 1, 0, item);
    this.byName.set(item.name, item);
    this.copy = undefined;
  }

  /** Removes the item with this name, which must exist. Keeps the order. */
  delete(name: string): void {
    const { items, isSorted } = this;
    const hasName = (item: Item): boolean => item.name === name;
    const at = isSorted ? this.lastAtOrBefore(name) : items.findLastIndex(hasName);
    items.splice(at, 1);
    const previous = isSorted ? items[at - 1] : items.findLast(hasName);
    if (previous?.name === name) this.byName.set(name, previous);
    else this.byName.delete(name);
    this.copy = undefined;
  }

  /** Replaces each item by the result of `change`, which must have the same name. Keeps the order. */
  update(change: (item: Item) => Item): void {
    this.items.forEach((item, at) => {
      const changed = change(item);
      if (changed === item) return;
      this.items[at] = changed;
      if (this.byName.get(item.name) === item) this.byName.set(item.name, changed);
      this.copy = undefined;
    });
  }

  sort(): void {
    if (this.isSorted) return;
    this.items.sort((a, b) => (a.name < b.name ? -1 : Number(a.name > b.name)));
    this.isSorted = true;
    this.copy = undefined;
  }

  private lastAtOrBefore(name: string): number {
    return countWhile(this.items, (item) => item.name <= name) - 1;
  }
}
