// Mutation testing for src/raft: mutates every operator, condition and statement, one at a time, and checks whether the
// tests or the simulator detect it. See `npm run mutate:raft -- --help`. test/mutations/README.md explains the
// surviving mutants.
import { appendFileSync, globSync, readFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { splitEquivalents } from "../test/mutations/equivalent-mutants.ts";
import { type OperatorMutant, operatorMutants } from "../test/mutations/operator-mutants.ts";
import type { Patch } from "../test/mutations/planted-bug.ts";
import { firstDifference, runBlock, traceHashes } from "../test/mutations/seed-block.ts";
import { isKilledByTests } from "../test/mutations/tests-against-patches.ts";
import { inParallel } from "../test/support/in-parallel.ts";

const HELP = `Runs the tests and the simulator against operator mutants of src/raft.

npm run mutate:raft -- [WORD...] [options]

  WORD          only files whose path contains one of the words
  --every N     only every N-th mutant, a sample (default 1)
  --seeds N     simulator seeds for each mutant that the tests do not kill (default 40)
  --both        simulator seeds for every mutant
  --jobs N      mutants to run in parallel (default 2)
  --json FILE   append each outcome to FILE, one line each
  --again FILE  only the mutants that survived in such a file
  --equivalents verify that the mutants listed as equivalent produce the same trace hashes as the original code
  --list        run nothing, print the mutants`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    every: { type: "string", default: "1" },
    seeds: { type: "string", default: "40" },
    jobs: { type: "string", default: "2" },
    json: { type: "string" },
    again: { type: "string" },
    equivalents: { type: "boolean", default: false },
    both: { type: "boolean", default: false },
    list: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});

const root = path.dirname(import.meta.dirname);
const testFiles = globSync(["src/raft/**/*.test.ts", "test/raft/paper/*.test.ts", "test/raft/scenarios/*.test.ts"], {
  cwd: root,
});

interface Located extends Omit<OperatorMutant, "text"> {
  readonly file: string;
  readonly patch: Patch;
}

interface Outcome extends Omit<Located, "patch"> {
  readonly byTests: boolean;
  /** The number of seeds that the simulator needed to kill the mutant, or undefined if it did not. */
  readonly bySeeds: number | undefined;
  readonly oracle: string | undefined;
}

if (values.help) console.log(HELP);
else if (values.list) for (const mutant of chosenMutants()) console.log(describeMutant(mutant));
else if (values.equivalents) await checkEquivalents();
else await hunt();

async function hunt(): Promise<void> {
  const outcomes: Outcome[] = [];
  await inParallel(wholeNumber("jobs"), chosenMutants(), async (mutant) => {
    const { patch, ...place } = mutant;
    const byTests = await isKilledByTests([patch], testFiles);
    const count = byTests && !values.both ? 0 : wholeNumber("seeds");
    const { found, seeds } = await runBlock({ patches: [patch] }, { from: 1, count });
    const outcome = { ...place, byTests, bySeeds: found && seeds, oracle: found?.oracle };
    outcomes.push(outcome);
    if (values.json !== undefined) appendFileSync(values.json, `${JSON.stringify(outcome)}\n`);
    if (!byTests && found === undefined) console.log(`SURVIVED ${describeMutant(mutant)}`);
  });
  summarize(outcomes);
}

/** Sets exit status 1 if a mutant that is listed as equivalent changes a trace. */
async function checkEquivalents(): Promise<void> {
  const seeds = Array.from({ length: wholeNumber("seeds") }, (_, at) => `${at + 1}`);
  const expected = await traceHashes([], seeds);
  await inParallel(wholeNumber("jobs"), mutants().equivalent, async (mutant) => {
    const seed = await firstDifference([mutant.patch], expected);
    if (seed !== undefined) process.exitCode = 1;
    console.log(
      `${seed === undefined ? "same" : `DIFFERENT at seed ${seed}`} ${describeMutant(mutant)} (${mutant.why})`,
    );
  });
}

function summarize(outcomes: readonly Outcome[]): void {
  const percent = (part: readonly Outcome[]) => `${((100 * part.length) / outcomes.length).toFixed(1)} %`;
  const byTests = outcomes.filter((outcome) => outcome.byTests);
  const killed = outcomes.filter((outcome) => outcome.byTests || outcome.bySeeds !== undefined);
  console.log(`${mutants().equivalent.length} equivalent mutants were not run`);
  console.log(`${outcomes.length} mutants; killed in total ${percent(killed)}`);
  console.log(`by tests ${percent(byTests)}`);
  if (values.both) {
    console.log(
      `by ${values.seeds} simulator seeds ${percent(outcomes.filter(({ bySeeds }) => bySeeds !== undefined))}`,
    );
  }
}

function chosenMutants(): readonly Located[] {
  const { rest } = mutants();
  if (values.again === undefined) return rest.filter((_, at) => at % wholeNumber("every") === 0);
  const survivors = new Set(readOutcomes(values.again).filter(survived).map(describeMutant));
  return rest.filter((mutant) => survivors.has(describeMutant(mutant)));
}

/** Returns the mutants of the files selected on the command line. */
function mutants(): { rest: readonly Located[]; equivalent: readonly (Located & { why: string })[] } {
  const files = globSync("src/raft/**/*.ts", { cwd: root, exclude: ["**/*.test.ts"] }).sort();
  const chosen = files.filter((file) => positionals.length === 0 || positionals.some((word) => file.includes(word)));
  const split = chosen.map(loadMutants);
  return {
    rest: split.flatMap(({ rest }) => rest),
    equivalent: split.flatMap(({ equivalent }) => equivalent),
  };
}

function loadMutants(file: string): ReturnType<typeof mutants> {
  const find = readFileSync(path.join(root, file), "utf8");
  const located = operatorMutants(find).map(({ text: replace, ...place }) => ({
    ...place,
    file,
    patch: { file, find, replace },
  }));
  return splitEquivalents(located, { file: path.relative("src/raft", file), text: find });
}

function readOutcomes(file: string): Outcome[] {
  const lines = readFileSync(file, "utf8").split("\n");
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line));
}

function survived({ byTests, bySeeds }: Outcome): boolean {
  return !byTests && bySeeds === undefined;
}

function describeMutant({ file, line, was, becomes }: Pick<Located, "file" | "line" | "was" | "becomes">): string {
  return `${file}:${line}: ${was} -> ${becomes === "" ? "(nothing)" : becomes}`;
}

function wholeNumber(name: "every" | "seeds" | "jobs"): number {
  const value = Number(values[name]);
  if (Number.isInteger(value) && value >= 1) return value;
  throw new RangeError(`--${name} is ${values[name]}; it must be a positive integer`);
}
