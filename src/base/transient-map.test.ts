import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "./prng.ts";
import { TransientMap } from "./transient-map.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";

test(`TransientMap has the same contents and order as a Map (KEELSON_SEED=${seed})`, () => {
  const prng = new Prng(seed);
  const [ours, model] = [new TransientMap<number, object>(), new Map<number, object>()];
  for (let step = 0; step < 2000; step++) {
    const key = prng.integer({ from: 0, to: 20 });
    assert.equal(ours.has(key), model.has(key));
    assert.equal(ours.get(key), model.get(key));
    if (prng.chance(0.5)) {
      const value = { step };
      for (const map of [ours, model]) map.set(key, value);
    } else {
      assert.equal(ours.delete(key), model.get(key));
      model.delete(key);
    }
    assert.deepEqual([ours.size, ...ours.keys(), ...ours.values()], [model.size, ...model.keys(), ...model.values()]);
  }
});
