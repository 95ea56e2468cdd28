// Measures how much of the shipped code the simulator runs, with V8's block coverage.
//
//   npm run coverage:simulator -- [SYSTEM...]    full, join or members (full and join)
//     --from N --to N    the seeds of each system (1 to 500)
//     --missed           also print each line with code that never ran
//
// Code lines are counted in the source files, so a file that no seed loads counts as not run. Types, comments, imports
// and lines of punctuation don't count. A line is "reached" if its first word ran, and "complete" if all its words did:
// `if (isFull) return;` is complete only if it has returned.
import { globSync, readFileSync } from "node:fs";
import { type Profiler, Session } from "node:inspector/promises";
import { stripTypeScriptTypes } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";

interface Verdict {
  readonly violation?: { readonly rule: string } | undefined;
}

interface CodeLine {
  readonly file: string;
  readonly number: number;
  readonly text: string;
  readonly isReached: boolean;
  readonly isComplete: boolean;
}

/** Each loads its code when it is called, because V8 counts blocks only in code that it compiles during coverage. */
const SYSTEMS: Readonly<Record<string, (seed: string) => Promise<Verdict>>> = {
  full: async (seed) => (await import("../src/lab/full/index.ts")).simulateFullSeed(seed),
  join: async (seed) => (await import("../src/lab/join/index.ts")).simulateJoinSeed(seed),
  members: async (seed) => (await import("../src/lab/simulator/index.ts")).simulateSeed(seed, { system: "members" }),
};

const SOURCES = path.join(import.meta.dirname, "../src");
/** Matches the files that are measured, up to the folder under which each is reported. */
const FOLDER = /^(db\/adapters\/peers|db\/[^/]+|client|server\/(?:bootstrap|peers|start))(?=\/)/;
const COMMENT = /^ *\/\*[\s\S]*?\*\/|(?:^| )\/\/.*/gm;
const IMPORT = /^(?:import|export) [^;=(]*?from "[^"]+";/gm;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: "string", default: "1" },
    to: { type: "string", default: "500" },
    missed: { type: "boolean", default: false },
  },
});
const systems = positionals.length > 0 ? positionals : ["full", "join"];
const seeds = { from: Number(values.from), to: Number(values.to) };
const isRange = Number.isInteger(seeds.from) && Number.isInteger(seeds.to) && seeds.from <= seeds.to;
if (!isRange || systems.some((system) => !Object.hasOwn(SYSTEMS, system))) {
  console.error(`usage: simulator-coverage.ts [${Object.keys(SYSTEMS).join("|")}]... [--from N] [--to N] [--missed]`);
  process.exit(2);
}

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
for (const system of systems) await runSeeds(system);
const { result: scripts } = await session.post("Profiler.takePreciseCoverage");
session.disconnect();

const codeLines = globSync("**/*.ts", { cwd: SOURCES })
  .filter((file) => FOLDER.test(file) && !file.endsWith(".test.ts"))
  .sort()
  .flatMap(readCodeLines);
printShares(codeLines);
if (values.missed) printMissed(codeLines);

async function runSeeds(system: string): Promise<void> {
  for (let seed = seeds.from; seed <= seeds.to; seed++) {
    const verdict = await SYSTEMS[system]?.(String(seed));
    if (verdict?.violation === undefined) continue;
    console.error(`seed ${seed} of ${system} violates the rule "${verdict.violation.rule}"`);
    process.exitCode = 1;
  }
}

function readCodeLines(file: string): CodeLine[] {
  const url = pathToFileURL(path.join(SOURCES, file));
  const source = readFileSync(url, "utf8");
  // Node replaces types with spaces, so V8's offsets are those of the source.
  const code = stripTypeScriptTypes(source).replace(COMMENT, blank).replace(IMPORT, blank);
  const ran = charactersRun(code.length, scripts.find((script) => script.url === url.href)?.functions ?? []);
  const lines: CodeLine[] = [];
  let offset = 0;
  for (const [index, line] of code.split("\n").entries()) {
    const wordsRun = Array.from(line.matchAll(/\w+/g))
      .filter(([word]) => word !== "export") // V8 counts it as part of the module, not of the function
      .map((word) => ran[offset + word.index] === 1);
    if (wordsRun.length > 0) {
      lines.push({
        file,
        number: index + 1,
        text: source.slice(offset, offset + line.length).trim(),
        isReached: wordsRun[0] === true,
        isComplete: !wordsRun.includes(false),
      });
    }
    offset += line.length + 1;
  }
  return lines;
}

function blank(text: string): string {
  return text.replace(/./g, " ");
}

/** Has a 1 for each character that ran. V8 lists a range before those nested in it, whose counts override its own. */
function charactersRun(length: number, functions: readonly Profiler.FunctionCoverage[]): Uint8Array {
  const ran = new Uint8Array(length);
  for (const { startOffset, endOffset, count } of functions.flatMap(({ ranges }) => ranges)) {
    ran.fill(count === 0 ? 0 : 1, startOffset, endOffset);
  }
  return ran;
}

function printShares(all: CodeLine[]): void {
  console.log(`Seeds ${seeds.from} to ${seeds.to} of ${systems.join(", ")}\n`);
  console.log("| folder | code lines | reached | complete |\n|---|---:|---:|---:|");
  const byFolder = Map.groupBy(all, ({ file }) => FOLDER.exec(file)?.[0]);
  for (const [folder, lines] of byFolder.set("all", all)) {
    const share = (field: "isReached" | "isComplete"): string =>
      `${((100 * lines.filter((line) => line[field]).length) / lines.length).toFixed(1)} %`;
    console.log(`| ${folder} | ${lines.length} | ${share("isReached")} | ${share("isComplete")} |`);
  }
}

function printMissed(all: readonly CodeLine[]): void {
  for (const [file, lines] of Map.groupBy(all, (line) => line.file)) {
    const missed = lines.filter(({ isComplete }) => !isComplete);
    if (!lines.some(({ isReached }) => isReached)) {
      console.log(`\nsrc/${file}: nothing ran`);
    } else if (missed.length > 0) {
      console.log(`\nsrc/${file}`);
      for (const { number, text } of missed) console.log(`  ${number}: ${text}`);
    }
  }
}
