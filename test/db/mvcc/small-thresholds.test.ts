// Compares the store with the reference model while its batch and cache sizes are so small that a few keys cross them.
// store-against-model.sim.test.ts runs more sequences. Set KEELSON_SEED to generate other sequences.
import { test } from "node:test";
import * as fc from "fast-check";
import { smallThresholds } from "./arbitraries.ts";
import { ModelRun, step, wideStep } from "./model-run.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20270104);

test("the store's responses and events match the reference model with small thresholds", async (t) => {
  t.diagnostic(`KEELSON_SEED=${seed} node --test test/db/mvcc/small-thresholds.test.ts`);
  const steps = fc.array(fc.oneof(step, wideStep), { minLength: 40, maxLength: 40 });
  const property = fc.property(smallThresholds, steps, (thresholds, sequence) => {
    const run = new ModelRun(thresholds);
    for (const one of sequence) run.step(one);
  });
  await fc.assert(property, { seed, numRuns: 150 });
});
