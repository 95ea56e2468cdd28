import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, runAllSteps } from "../../base/index.ts";
import { KeyIndex } from "./key-index.ts";
import { RangeCounts } from "./range-counts.ts";
import { StepBudget } from "./step-budget.ts";

const keyOf = (number: number): string => String(number).padStart(5, "0");

for (const seed of [1, 2, 3]) {
  test(`KeyIndex ranges and counts match a reference model while the tree grows and shrinks (seed ${seed})`, () => {
    const random = new Prng(seed);
    const index = new KeyIndex();
    const counts = new RangeCounts(index);
    const live = new Set<string>();
    const deletedAt = new Map<string, number>();
    const past = new Map<number, readonly string[]>();
    const anyNumber = (): number => random.integer({ from: 0, to: 5000 });
    let compacted = 0;
    for (let main = 1; main <= 120; main++) {
      const [first, stride] = [anyNumber(), random.pick([1, 1, -1, 7])];
      const deletes = random.chance(main % 60 < 30 ? 0.2 : 0.9);
      for (let sub = 0, length = random.pick([1, 40, 1500]); sub < length; sub++) {
        const key = keyOf((5001 + first + sub * stride) % 5001);
        if (!deletes) {
          live.add(index.put(key, { main, sub }, 1));
        } else if (live.delete(key)) {
          index.tombstone(key, { main, sub });
          deletedAt.set(key, main);
        }
      }
      past.set(main, [...live].sort());
      if (random.chance(0.15)) compacted = random.integer({ from: compacted, to: main });
      const isFinished = random.chance(0.5);
      if (isFinished) index.compact(compacted, { from: "", chunkSize: Number.POSITIVE_INFINITY });

      const at = random.pick([main, random.integer({ from: Math.max(1, compacted), to: main })]);
      const to = keyOf(anyNumber());
      for (const from of ["", keyOf(anyNumber()), keyOf(anyNumber())]) {
        const within = (key: string): boolean => from <= key && key < to;
        const expected = past.get(at)?.filter(within) ?? [];
        const seen: string[] = [];
        for (let next: string | undefined = from; next !== undefined;)
          next = index.visit({ from: next, to }, { at, keysMax: 50 }, ({ key }) => seen.push(key));
        assert.equal(seen.join(), expected.join());
        const descending: string[] = [];
        const chunk = { at, keysMax: 50, isDescending: true };
        for (let end: string | undefined = to; end !== undefined;)
          end = index.visit({ from, to: end }, chunk, ({ key }) => descending.push(key));
        assert.equal(descending.join(), expected.toReversed().join());
        assert.equal(runAllSteps(counts.countingPage({ from, to, at }, new StepBudget())), expected.length);
        const tombstones = [...deletedAt].flatMap(([key, when]) => (when >= compacted && !live.has(key) ? key : []));
        const whole = { at: compacted, keysMax: Number.POSITIVE_INFINITY };
        const { count } = index.countRetained({ from, to }, whole, { isFinished });
        assert.equal(count, [...live, ...tombstones].filter(within).length);
      }
      assert.equal(index.liveKeys, live.size);
    }
  });
}
