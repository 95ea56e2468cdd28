// Measures how many random simulator seeds it takes to detect each injected bug. See `npm run mutate -- --help` and
// test/mutations/README.md.
import { appendFileSync, readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { SYSTEM_NAMES } from "../src/lab/systems/index.ts";
import { formatTable } from "../src/platform/terminal/index.ts";
import { controls, openBugs, plantedBugs } from "../test/mutations/catalogue/index.ts";
import { type Hunt, huntAll, type Verdict, verdictsOf } from "../test/mutations/hunt.ts";
import { isHeldBack, type PlantedBug, type System } from "../test/mutations/planted-bug.ts";
import { runBlock } from "../test/mutations/seed-block.ts";
import { inParallel } from "../test/support/in-parallel.ts";

const HELP = `Injects bugs into the source at load time, and counts the seeds until the simulator detects them.

npm run mutate -- [NAME|NUMBER...] [options]

  NAME|NUMBER     bugs to inject (default: the two thirds that may be used to tune the simulator)
  --held-back     inject the held-out third instead
  --all           inject both sets
  --system SYSTEM only the bugs of this system: ${SYSTEM_NAMES.join(", ")}
  --controls      run the controls instead: harmless changes, with which no seed may fail
  --seeds N       seeds of each control (default 300)
  --blocks N      disjoint blocks of seeds for each bug (default 1)
  --from SEED     first seed (default 1)
  --jobs N        workers (default 2)
  --json FILE     append each result to FILE, one line each
  --table FILE    run nothing, print the table of such a file
  --markdown      print the table as Markdown`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    "held-back": { type: "boolean", default: false },
    all: { type: "boolean", default: false },
    system: { type: "string" },
    controls: { type: "boolean", default: false },
    seeds: { type: "string", default: "300" },
    blocks: { type: "string", default: "1" },
    from: { type: "string", default: "1" },
    jobs: { type: "string", default: "2" },
    json: { type: "string" },
    table: { type: "string" },
    known: { type: "boolean", default: false },
    markdown: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
const jobs = wholeNumber("jobs");
const firstSeed = wholeNumber("from");
if (values.system !== undefined && !SYSTEM_NAMES.includes(values.system)) {
  throw new RangeError(`--system is ${values.system}; it must be one of ${SYSTEM_NAMES.join(", ")}`);
}
const isChosen = ({ system = "core" }: { readonly system?: System }) => system === (values.system ?? system);

if (values.known) console.error("--known has no effect: the tests record no seeds");
if (values.help) console.log(HELP);
else if (values.table !== undefined) printTable(readHunts(values.table));
else if (values.controls) await runControls();
else await hunt();

async function hunt(): Promise<void> {
  const hunts: Hunt[] = [];
  const bugs = chosenBugs();
  await huntAll(bugs, { blocks: wholeNumber("blocks"), jobs, firstSeed }, (done) => {
    hunts.push(done);
    if (values.json !== undefined) appendFileSync(values.json, `${JSON.stringify(done)}\n`);
    const { found, seeds, wallMs } = done.result;
    const outcome = found === undefined ? "SURVIVED" : `${found.oracle}: ${found.detail.slice(0, 150)}`;
    console.log(`${done.bug} block ${done.block}: ${seeds} seeds, ${(wallMs / 1000).toFixed(1)} s, ${outcome}`);
  });
  printTable(hunts);
  if (verdictsOf(hunts).some(({ blocks, blocksFound }) => blocksFound < blocks)) process.exitCode = 1;
}

async function runControls(): Promise<void> {
  const count = wholeNumber("seeds");
  await inParallel(jobs, controls.filter(isChosen), async (control) => {
    const { found, seeds } = await runBlock(control, { from: firstSeed, count });
    if (found !== undefined) process.exitCode = 1;
    const outcome =
      found === undefined ? "no violations" : `FALSE ALARM at seed ${found.seed}: ${found.oracle}: ${found.detail}`;
    console.log(`${control.name} (${control.does}): ${seeds} seeds, ${outcome}`);
  });
}

function chosenBugs(): readonly PlantedBug[] {
  if (positionals.length > 0) {
    return positionals.flatMap((word) => {
      const named = plantedBugs.filter(({ name, number }) => name === word || `${number}` === word);
      if (named.length === 0) throw new RangeError(`no injected bug has the name or number ${word}`);
      return named;
    });
  }
  if (values.all) return plantedBugs.filter(isChosen);
  if (values["held-back"]) return plantedBugs.filter(isHeldBack).filter(isChosen);
  return openBugs.filter(isChosen);
}

function readHunts(file: string): Hunt[] {
  const lines = readFileSync(file, "utf8").split("\n");
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line));
}

function printTable(hunts: readonly Hunt[]): void {
  const head = ["number", "bug", "kind", "ceiling", "found", "median seeds", "most", "oracle", "rule"];
  const rows = verdictsOf(hunts).map(verdictCells);
  if (values.markdown) {
    for (const row of [head, head.map(() => "---"), ...rows]) console.log(`| ${row.join(" | ")} |`);
    return;
  }
  console.log(formatTable({ head, rows }));
}

function verdictCells({ bug, blocks, blocksFound, medianSeeds, mostSeeds, oracles, rules }: Verdict): string[] {
  const formatSeeds = (seeds: number) => (Number.isFinite(seeds) ? `${seeds}` : `> ${bug.ceiling}`);
  const shares = (tallies: Verdict["rules"]) => tallies.map(([word, times]) => `${word.slice(0, 60)} ${times}`);
  return [
    `${bug.number}${isHeldBack(bug) ? " (held back)" : ""}`,
    bug.name,
    bug.kind,
    `${bug.ceiling}`,
    `${blocksFound} of ${blocks}`,
    formatSeeds(medianSeeds),
    formatSeeds(mostSeeds),
    shares(oracles).join(", "),
    shares(rules).slice(0, 2).join(", "),
  ];
}

function wholeNumber(name: "seeds" | "blocks" | "from" | "jobs"): number {
  const value = Number(values[name]);
  if (!Number.isInteger(value) || value < 1) {
    throw new RangeError(`--${name} is ${values[name]}; it must be a positive integer`);
  }
  return value;
}
