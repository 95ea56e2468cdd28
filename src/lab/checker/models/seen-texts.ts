// Prefix lookups for texts that grow by appends. A text that is a prefix of no observed one can only be overwritten.

import { countWhile } from "../../../base/index.ts";
import { appendableText, type CellValue } from "./cell-value.ts";

/** A set of texts that can be queried by prefix. */
export class SeenTexts {
  readonly #sorted: readonly string[];

  constructor(values: Iterable<CellValue>) {
    this.#sorted = [...new Set(Array.from(values, appendableText))].sort();
  }

  /** Whether one of the texts begins with `text`: the first that does not come before it does, if any. */
  hasOneFrom(text: string): boolean {
    return this.#sorted[countWhile(this.#sorted, (seen) => seen < text)]?.startsWith(text) ?? false;
  }
}

/** Numbered values that are written whole, by their text. */
export class WrittenTexts {
  readonly #numbers = new Map<string, number[]>();
  readonly #lengths: readonly number[];

  constructor(written: Iterable<readonly [number, CellValue]>) {
    for (const [number, value] of written) {
      const text = appendableText(value);
      const others = this.#numbers.get(text);
      if (others === undefined) this.#numbers.set(text, [number]);
      else others.push(number);
    }
    this.#lengths = [...new Set(Array.from(this.#numbers.keys(), ({ length }) => length))];
  }

  /** The numbers of the values that `text` begins with. */
  beginningsOf(text: string): readonly number[] {
    return this.#lengths.flatMap((length) => {
      return length <= text.length ? (this.#numbers.get(text.slice(0, length)) ?? []) : [];
    });
  }
}
