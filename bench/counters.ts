// The rate of increments of one key, compared with 0.4.0, whose client sends increments without a queue. Each side uses
// its own client and embedded member. The sides alternate, so that a change in the machine's load affects both.
// The target is at least 80% of that release's rate.
// Usage: node bench/counters.ts [--callers 100] [--seconds 3]
import path from "node:path";
import { parseArgs } from "node:util";
import type { open } from "../src/embedded/index.ts";
import { buildRelease, buildToday, type Package } from "../test/releases/programs.ts";
import { temporaryDirectory } from "../test/support/temporary-directory.ts";
import { positiveNumber } from "./command-line.ts";

const RELEASE = "fd19d06f";
const ROUNDS = 6;

const { values } = parseArgs({
  options: { callers: { type: "string", default: "100" }, seconds: { type: "string", default: "3" } },
});
const callers = Math.ceil(positiveNumber("callers", values.callers));
const roundMs = 1000 * positiveNumber("seconds", values.seconds);

await using current = await openMember(await buildToday());
await using released = await openMember(await buildRelease(RELEASE));
for (const db of [current, released]) await measureRate(db, 2 * roundMs); // warm-up

console.log(`| increments/s, ${callers} callers | current | ${RELEASE} | ratio |\n|---|---:|---:|---:|`);
const mean = { current: 0, released: 0 };
for (let round = 1; round <= ROUNDS; round++) {
  const rates = { current: await measureRate(current, roundMs), released: await measureRate(released, roundMs) };
  printRow(`round ${round}`, rates);
  mean.current += rates.current / ROUNDS;
  mean.released += rates.released / ROUNDS;
}
printRow("mean", mean);

async function openMember({ directory }: Package): ReturnType<typeof open> {
  const embedded: { open: typeof open } = await import(path.join(directory, "dist/library/embedded/index.js"));
  return await embedded.open({ dir: temporaryDirectory() });
}

/** Returns increments per second. */
async function measureRate(db: typeof current, durationMs: number): Promise<number> {
  const beganMs = performance.now();
  let count = 0;
  const keepCounting = async (): Promise<void> => {
    for (; performance.now() - beganMs < durationMs; count++) await db.increment("counter");
  };
  await Promise.all(Array.from({ length: callers }, keepCounting));
  return (1000 * count) / (performance.now() - beganMs);
}

function printRow(name: string, rates: typeof mean): void {
  const percent = Math.round((100 * rates.current) / rates.released);
  console.log(`| ${name} | ${Math.round(rates.current)} | ${Math.round(rates.released)} | ${percent} % |`);
}
