// Tests the real storage engine against a model with fixed seeds. `npm run seeds:engine` runs new seeds.
import test from "node:test";
import { chosenSeeds } from "../../../support/seed-range.ts";
import { runWorkload } from "./workloads.ts";

for (const seed of chosenSeeds(3))
  test(`the engine matches the model across commits, views, defragmentations and kills (seed ${seed})`, async (t) => {
    t.diagnostic(JSON.stringify(await runWorkload("mixed", Number(seed))));
  });

// On lmdb-js 3.5.6, the 72nd commit fails with error -30781 (MDB_BAD_VALSIZE).
test("commits succeed while compaction frees scattered pages", async () => {
  await runWorkload("steady-compaction", 135);
});

// On lmdb-js 3.5.6, the 10th commit fails with error -30782 (MDB_BAD_TXN).
test("commits that write and delete large values succeed during a backup", async () => {
  await runWorkload("compaction-during-backup", 6);
});
