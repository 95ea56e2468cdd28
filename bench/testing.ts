// Measures keelson/testing, bundled as in the package, on the corrected programs of examples/testing: seeds per second
// on one core, and the live heap over the course of the run. Each seed has 30 virtual seconds of faults.
// Usage: node bench/testing.ts [seeds per example, default 1000]

import os from "node:os";
import Table from "cli-table3";
import type * as testing from "../src/testing/index.ts";
import { heapBytes } from "../test/support/heap.ts";
import { EXAMPLES, type Example } from "../test/testing/examples.ts";
import { bundlePackage } from "./bundles.ts";

const seeds = Number(process.argv[2] ?? 1000);
if (!Number.isInteger(seeds) || seeds < 10) {
  process.stderr.write(`testing: "${process.argv[2]}" is not a number of seeds of at least 10\n`);
  process.exit(2);
}
/** The heap is measured after these seeds. */
const samples = [0.1, 0.5, 1].map((part) => Math.round(part * seeds));

const table = new Table({
  head: [
    "example",
    "simulated seconds per seed",
    "seeds per second",
    "seeds per CPU second",
    ...samples.map((seed) => `heap after seed ${seed}, MiB`),
  ],
  style: { head: [], border: [] },
});
bundlePackage();
const { simulate }: typeof testing = await import(import.meta.resolve("keelson/testing"));
for (const { name, url } of EXAMPLES) table.push([name, ...(await measure(await import(url)))]);
console.log(`${os.cpus()[0]?.model}, Node ${process.versions.node}, ${seeds} seeds per row\n${table}`);

async function measure({ scenario, corrected }: Example): Promise<string[]> {
  const heapsMiB: number[] = [];
  let virtualMs = 0;
  const onSeed = (passed: testing.PassedSeed): void => {
    virtualMs += passed.virtualMs;
    if (samples.includes(passed.seed)) heapsMiB.push(heapBytes() / 2 ** 20);
  };
  const beganMs = performance.now();
  const beganCpu = process.cpuUsage();
  await simulate({ seeds, onSeed }, (sim) => scenario(sim, corrected));
  const seconds = (performance.now() - beganMs) / 1000;
  const { user, system } = process.cpuUsage(beganCpu);
  const figures = [virtualMs / seeds / 1000, seeds / seconds, seeds / ((user + system) / 1e6), ...heapsMiB];
  return figures.map((figure) => figure.toFixed(1));
}
