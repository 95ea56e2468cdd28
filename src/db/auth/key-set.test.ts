import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import "../../../test/support/seeded-properties.ts";
import { type KeyInterval, keyInterval } from "../mvcc/index.ts";
import { KeySet } from "./key-set.ts";

const encode = (text: string): Uint8Array => Buffer.from(text, "latin1");
const rangeOf = (key: string, end?: string): KeyInterval =>
  keyInterval(encode(key), end === undefined ? undefined : encode(end));

test("KeySet merges overlapping and adjacent ranges, but not disjoint ones", () => {
  const keys = new KeySet([rangeOf("a", "c"), rangeOf("c", "e"), rangeOf("x"), rangeOf("m", "\0")]);
  const included = [rangeOf("a"), rangeOf("b", "d"), rangeOf("a", "e"), rangeOf("x"), rangeOf("n", "\0")];
  const missing = [rangeOf("e"), rangeOf("d", "f"), rangeOf("a", "\0"), rangeOf("\0", "\0"), rangeOf("a\0", "ea")];
  assert.deepEqual(
    [...included, ...missing].map((range) => keys.includes(range)),
    [...included.map(() => true), ...missing.map(() => false)],
  );
});

test("KeySet includes a range exactly if it includes each key in the range", async () => {
  const letters = ["a", "b", "c"];
  const universe = letters.flatMap((one) => [one, `${one}\0`, ...letters.map((two) => one + two)]);
  const key = fc.constantFrom(...universe);
  const range = fc.tuple(key, fc.option(fc.oneof(key, fc.constant("\0")), { nil: undefined }));
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 6 }), range, (granted, [from, end]) => {
      const keys = new KeySet(granted.map(([first, last]) => rangeOf(first, last)));
      const wanted = rangeOf(from, end);
      const inside = universe.filter((each) => new KeySet([wanted]).includes(rangeOf(each)));
      const isIncluded = keys.includes(wanted);
      if (isIncluded) assert.ok(inside.every((each) => keys.includes(rangeOf(each))));
      if (granted.some(([first, last]) => new KeySet([rangeOf(first, last)]).includes(wanted))) assert.ok(isIncluded);
    }),
  );
});

test("KeySet.includesAll looks up only one key per range", async () => {
  const letters = ["a", "b", "c", "d", "e"];
  const some = fc.subarray(letters.flatMap((one) => letters.map((two) => one + two)));
  const range = fc.tuple(fc.constantFrom(...letters), fc.constantFrom(...letters, "f"));
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 3 }), some, (granted, present) => {
      const set = new KeySet(granted.map(([from, end]) => rangeOf(from, end)));
      let looks = 0;
      const keyFrom = (from: string): string | undefined => {
        looks++;
        return present.find((key) => key >= from);
      };
      assert.equal(
        set.includesAll(keyFrom),
        present.every((key) => set.includes(rangeOf(key))),
      );
      assert.ok(looks <= granted.length + 1);
    }),
  );
});

test("a KeySet of 10,000 keys includes each key and nothing between them", () => {
  const keys = new KeySet(Array.from({ length: 10_000 }, (_, at) => rangeOf(`${10_000 + at}`)));
  for (let at = 0; at < 10_000; at++) {
    assert.equal(keys.includes(rangeOf(`${10_000 + at}`)), true);
    assert.equal(keys.includes(rangeOf(`${10_000 + at}+`)), false);
  }
});
