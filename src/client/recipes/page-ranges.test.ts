// The ranges of a paginated read, against a model of etcd that counts all keys in each requested range.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../base/index.ts";
import type { KeyRange } from "../kv/key-value.ts";
import { PageRanges } from "./page-ranges.ts";

/** Keys have one character per byte. Asserts that the pages contain exactly the keys with the prefix. */
function readAll(keys: readonly string[], { prefix = "", limit = 16, narrow = true } = {}) {
  const sorted = [...new Set(keys)].sort();
  const ranges = new PageRanges(Buffer.from(prefix, "latin1"), { narrow });
  const read: string[] = [];
  let requests = 0;
  let counted = 0;
  for (let range: KeyRange | undefined = ranges.first; range !== undefined; requests++) {
    const start = Buffer.from(range.key).toString("latin1");
    const end = Buffer.from(range.rangeEnd).toString("latin1");
    const inRange = sorted.filter((key) => key >= start && (end === "\0" || key < end));
    const page = inRange.slice(0, limit);
    read.push(...page);
    counted += inRange.length;
    const kvs = page.map((key) => ({ key: Buffer.from(key, "latin1") }));
    range = ranges.next({ kvs, more: inRange.length > limit, count: inRange.length });
  }
  assert.deepEqual(
    read,
    sorted.filter((key) => key.startsWith(prefix)),
  );
  return { requests, countedPerKey: counted / read.length, pages: Math.max(1, Math.ceil(read.length / limit)) };
}

test("PageRanges covers every key once, with one request per page unless ranges are narrowed", () => {
  for (let seed = 0; seed < 100; seed++) {
    const random = new Prng(seed);
    const text = (from: number, to: number) =>
      Array.from({ length: random.integer({ from, to }) }, () => random.pick([..."\0\x0f\x10\xff"])).join("");
    const keys = Array.from({ length: 300 }, () => text(1, 6));
    const options = { prefix: text(0, 2), limit: random.integer({ from: 1, to: 3 }) };
    readAll(keys, options);
    const { requests, pages } = readAll(keys, { ...options, narrow: false });
    assert.equal(requests, pages);
  }
});

const scrambled = (n: number) => Math.imul(n, 2654435761) >>> 0;
for (const [name, keyOf] of Object.entries<(n: number) => string>({
  "sequential keys": (n) => `key-${n}`,
  "a long common prefix": (n) => `${"directory/".repeat(10)}${scrambled(n)}`,
  "binary keys": (n) => String.fromCharCode(0xff, n & 0xff, n >> 8),
  "groups of similar keys": (n) => `${scrambled(n % 200)}/settings/${n}`,
})) {
  test(`narrowing limits how often etcd counts each key, with ${name}`, () => {
    const { requests, pages, countedPerKey } = readAll(Array.from({ length: 8000 }, (_, n) => keyOf(n)));
    assert.ok(countedPerKey < 40, `${countedPerKey} times, compared with 250 without narrowing`);
    assert.ok(requests < 1.5 * pages, `${requests} requests for ${pages} pages`);
  });
}
