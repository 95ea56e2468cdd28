// Runs one seed of a workload, and prints the totals as JSON. The arguments are WORKLOAD SEED DIRECTORY.
import assert from "node:assert/strict";
import { Model } from "./model.ts";
import { emptyTotals } from "./totals.ts";
import { WORKLOADS } from "./workloads.ts";

const [name = "", seed, directory] = process.argv.slice(2);
const workload = WORKLOADS.get(name);
assert.ok(workload !== undefined && directory !== undefined, "the arguments are WORKLOAD SEED DIRECTORY");
const totals = emptyTotals();
process.on("exit", (status) => {
  if (status !== 0) console.error(`The workload stopped after ${totals.commits} commits.`);
});
await workload.run({ seed: Number(seed), directory, model: new Model(), totals });
console.log(JSON.stringify(totals));
