// A set of keys that can be searched by key range.
import { textOf } from "./bytes.ts";
import { type KeyInterval, spanOf } from "./key-index.ts";
import { sortedByText } from "./sorted-map.ts";

export class KeySet {
  private readonly keys = sortedByText<undefined>();

  add(key: Uint8Array): void {
    this.keys.set(textOf(key), undefined);
  }

  hasKeyIn(range: KeyInterval): boolean {
    const { from, end } = spanOf(range);
    const first = this.keys.getPairOrNextHigher(from)?.[0];
    return first !== undefined && first < end;
  }
}
