// Tests the real storage engine against a model with fixed seeds. `npm run seeds:engine` runs new seeds.
import test from "node:test";
import { chosenSeeds } from "../../../support/seed-range.ts";
import { runWorkload } from "./workloads.ts";

for (const seed of chosenSeeds(3))
  test(`the engine matches the model across commits, views, defragmentations and kills (seed ${seed})`, async (t) => {
    t.diagnostic(JSON.stringify(await runWorkload("mixed", Number(seed))));
  });
