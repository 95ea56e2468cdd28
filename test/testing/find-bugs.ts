// Counts the seeds in which keelson/testing finds the bug of each program, and runs its corrected form. Prints a table
// in Markdown, and fails at a false alarm.
// Usage: node test/testing/find-bugs.ts [--seeds 20] [--corrected 200] [PROGRAM...]
import { parseArgs } from "node:util";
import { simulate } from "../../src/testing/index.ts";
import { failingSeeds, PROGRAMS } from "./programs.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seeds: { type: "string", default: "20" }, corrected: { type: "string", default: "200" } },
});
const [seeds, corrected] = [Number(values.seeds), Number(values.corrected)];

console.log(`| program | failing seeds of ${seeds} | first | clean seeds when corrected |\n|---|---:|---:|---:|`);
for (const program of PROGRAMS) {
  if (positionals.length > 0 && !positionals.includes(program.name)) continue;
  const failing = [];
  for await (const seed of failingSeeds(program, seeds)) failing.push(seed);
  if (corrected > 0) await simulate({ seeds: corrected }, (sim) => program.scenario(sim, true));
  console.log(`| ${program.name} | ${failing.length} | ${failing[0] ?? "-"} | ${corrected} |`);
}
