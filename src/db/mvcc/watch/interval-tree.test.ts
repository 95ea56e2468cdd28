import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../base/index.ts";
import { IntervalTree, type Span } from "./interval-tree.ts";

const keyOf = (number: number): string => String(number).padStart(6, "0");

test("IntervalTree finds exactly the ranges that contain a key, across insertions and deletions", () => {
  const random = new Prng(1);
  const anyKey = (): string => keyOf(random.integer({ from: 0, to: 25 }));
  const tree = new IntervalTree<string>();
  const spans = new Map<string, Span>();
  for (let round = 0; round < 2000; round++) {
    const span = { from: anyKey(), to: anyKey() };
    const name = `${span.from} ${span.to}`;
    assert.equal(tree.get(span), spans.has(name) ? name : undefined);
    if (spans.delete(name)) tree.delete(span);
    else {
      tree.add(span, name);
      spans.set(name, span);
    }
    const keys = Array.from({ length: 1 + (round % 3) }, anyKey).sort();
    const expected = [...spans].filter(([, { from, to }]) => keys.some((key) => from <= key && key < to));
    assert.deepEqual(tree.containing(keys), expected.map(([each]) => each).sort());
  }
});

for (const [shape, spanAt] of Object.entries({
  disjoint: (at: number) => ({ from: keyOf(2 * at + 1), to: keyOf(2 * at + 2) }),
  nested: (at: number) => ({ from: keyOf(at + 1), to: keyOf(20_000 - at) }),
})) {
  test(`an IntervalTree search among 10,000 ${shape} ranges visits only a few of them`, () => {
    const tree = new IntervalTree<number>();
    for (let at = 0; at < 10_000; at++) tree.add(spanAt(at), at);
    let reads = 0;
    const keys = new Proxy([keyOf(1), keyOf(20_000)], {
      get(target, name) {
        reads++;
        return Reflect.get(target, name);
      },
    });
    assert.deepEqual(tree.containing(keys), [0]);
    assert.ok(reads < 500, `${reads} reads`);
  });
}
