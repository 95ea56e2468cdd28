// Prefix lookups for strings that are built by appends. If a string is not a prefix of any observed string, it must be
// overwritten before the next read.

import { countWhile } from "../../../base/index.ts";
import { appendableText, type CellValue } from "./cell-value.ts";

/** A set of texts that can be queried by prefix. */
export class SeenTexts {
  readonly #sorted: readonly string[];

  constructor(values: Iterable<CellValue>) {
    this.#sorted = [...new Set(Array.from(values, appendableText))].sort();
  }

  /** Whether any string starts with `text`. In sorted order, only the first string >= `text` needs to be checked. */
  hasOneWithPrefix(text: string): boolean {
    return this.#sorted[countWhile(this.#sorted, (seen) => seen < text)]?.startsWith(text) ?? false;
  }
}

/** Indexes the IDs of directly written values by their string form. */
export class WrittenTexts {
  readonly #idsByText = new Map<string, number[]>();
  readonly #lengths: readonly number[];

  constructor(written: Iterable<readonly [number, CellValue]>) {
    for (const [number, value] of written) {
      const text = appendableText(value);
      const others = this.#idsByText.get(text);
      if (others === undefined) this.#idsByText.set(text, [number]);
      else others.push(number);
    }
    this.#lengths = [...new Set(Array.from(this.#idsByText.keys(), ({ length }) => length))];
  }

  /** Returns the IDs of the values that are prefixes of `text`. */
  prefixesOf(text: string): readonly number[] {
    return this.#lengths.flatMap((length) => {
      return length <= text.length ? (this.#idsByText.get(text.slice(0, length)) ?? []) : [];
    });
  }
}
