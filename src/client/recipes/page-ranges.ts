// Chooses the key range of each request in a paginated read of a prefix.
//
// The obvious range extends from the last key read to the end of the prefix. But etcd counts every key in the range,
// whatever the limit, so the whole read would take quadratic time. A range with many pages can therefore be narrowed to
// a longer prefix. For example, a read of a/0000 to a/9999 requests the rest of a/0, then one page of the rest of a/,
// then the rest of a/1, and so on.
//
// Prefixes are hexadecimal strings, and can end in half a byte. A range then splits into at most 16 parts instead of
// 256, which matters because the rest of the range is counted once for each part.
import { commonPrefixLength } from "../../base/index.ts";
import { type Bytes, type KeyRange, keyRange, toBytes } from "../kv/key-value.ts";

/** A range is narrowed if it has more pages than this. */
const COUNTED_PAGES_MAX = 16;

/** The parts of a range response that determine the next range. */
interface Page {
  readonly kvs: readonly { readonly key: Uint8Array }[];
  readonly more: boolean;
  readonly count: number;
}

/** A prefix whose keys are being read. */
interface Scope {
  readonly hexPrefix: string;
  readonly rangeEnd: Uint8Array;
  /** The first key that a request for this scope returned. */
  firstHexKey?: string;
}

/** Consecutive ranges that together cover a prefix. Narrowing costs additional requests, so it is optional. */
export class PageRanges {
  readonly first: KeyRange;
  readonly #narrow: boolean;
  /** A stack, in which each prefix extends the previous prefix. */
  #scopes: Scope[];

  constructor(prefix: Bytes, { narrow }: { readonly narrow: boolean }) {
    this.first = keyRange(prefix, { prefix: true });
    this.#narrow = narrow;
    this.#scopes = [{ hexPrefix: toHex(toBytes(prefix)), rangeEnd: this.first.rangeEnd }];
  }

  /** Takes the response for the previous range, and returns the next range, or undefined if all keys have been read. */
  next({ kvs, more, count }: Page): KeyRange | undefined {
    const [scope, first, last] = [this.#scopes.at(-1), kvs[0], kvs.at(-1)];
    if (scope === undefined) return undefined;
    if (!more || first === undefined || last === undefined) {
      // Nested prefixes, such as 61 and 61f, can have the same end.
      this.#scopes = this.#scopes.filter(({ rangeEnd }) => Buffer.compare(rangeEnd, scope.rangeEnd) !== 0);
      return this.#rangeFrom(scope.rangeEnd);
    }
    if (this.#narrow && count > COUNTED_PAGES_MAX * kvs.length) {
      scope.firstHexKey ??= toHex(first.key);
      const lastHexKey = toHex(last.key);
      // Add all digits that the keys have shared so far, so that a long common prefix doesn't take a step per digit.
      const digits = Math.max(scope.hexPrefix.length + 1, commonPrefixLength(scope.firstHexKey, lastHexKey));
      this.#scopes.push(scopeOf(lastHexKey.slice(0, digits)));
    }
    return this.#rangeFrom(Buffer.concat([last.key, Uint8Array.of(0)])); // the smallest key after `last.key`
  }

  #rangeFrom(key: Uint8Array): KeyRange | undefined {
    const scope = this.#scopes.at(-1);
    return scope === undefined ? undefined : { key, rangeEnd: scope.rangeEnd };
  }
}

function scopeOf(hexPrefix: string): Scope {
  const wholeBytes = hexPrefix.length % 2 === 0 ? hexPrefix : `${hexPrefix}f`;
  return { hexPrefix, rangeEnd: keyRange(Buffer.from(wholeBytes, "hex"), { prefix: true }).rangeEnd };
}

function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}
