// Runs tiers of tests with Node's runner on all cores, and prints the slowest files of each.
// Usage: run-tests.ts [--tier quick|e2e|sim|deploy]... [WORD...]
// Words select the files whose path contains one of them. Without --tier, words select from every tier, and no words mean the quick tier.
import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import path from "node:path";
import { pipeline } from "node:stream/promises";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { parseArgs } from "node:util";
import { SYSTEM_PROGRAMS, TIERS, type Tier, testFilesByTier } from "./test-tiers.ts";

/** A test that takes longer than this hangs. */
const TEST_TIMEOUT_MS = 300_000;
/** A file may also hang after its last test, and Node's runner would wait forever. */
const TIER_TIMEOUT_MS = 1_800_000;
const SLOWEST_FILES_COUNT = 10;

const root = path.dirname(import.meta.dirname);
const cache = path.join(root, "node_modules", ".cache");
const { values, positionals: words } = parseArgs({
  options: { tier: { type: "string", multiple: true } },
  allowPositionals: true,
});

const tiers = values.tier?.map(parseTier) ?? (words.length === 0 ? (["quick"] as const) : TIERS);
const filesByTier = testFilesByTier(root);
const isSelected = (file: string): boolean => words.length === 0 || words.some((word) => file.includes(word));
const selection = tiers
  .map((tier) => ({ tier, files: filesByTier[tier].filter(isSelected) }))
  .filter(({ files }) => files.length > 0);
if (selection.length === 0) fail(`no test file of ${tiers.join(", ")} has ${words.join(" or ")} in its path`);

// Each test file is a process, and many start others. They share compiled code, as under bin/keelson.
process.env["NODE_COMPILE_CACHE"] ??= path.join(cache, "compile");
const searchPath = process.env["PATH"] ?? "";
for (const { tier, files } of selection) {
  process.env["PATH"] = tier === "quick" ? `${maskSystemPrograms()}${path.delimiter}${searchPath}` : searchPath;
  if (!(await runTier(tier, files))) process.exitCode = 1;
}

/** Prints the results as they come, and returns whether all tests passed. */
async function runTier(tier: Tier, files: readonly string[]): Promise<boolean> {
  const began = performance.now();
  const durationsMs = new Map<string, number>();
  let passed = false;
  const events = run({
    cwd: root,
    files,
    concurrency: availableParallelism() + 1, // many files wait for timers or processes
    execArgv: [`--test-timeout=${TEST_TIMEOUT_MS}`],
    signal: AbortSignal.timeout(TIER_TIMEOUT_MS),
  });
  events.on("test:complete", ({ name, details }) => {
    if (files.includes(name)) durationsMs.set(name, details.duration_ms); // a file is a test, named by its path
  });
  events.on("test:summary", ({ file, success }) => {
    if (file === undefined) passed = success;
  });
  await pipeline(events, new spec(), process.stdout, { end: false });

  const slowest = [...durationsMs].sort(([, left], [, right]) => right - left).slice(0, SLOWEST_FILES_COUNT);
  console.log("\nslowest files:");
  for (const [file, ms] of slowest) console.log(`${seconds(ms).padStart(9)}  ${file}`);
  const outcome = `${passed ? "passed" : "FAILED"} in ${seconds(performance.now() - began)}`;
  console.log(`${tier} tier ${outcome} (files: ${files.length}, Node ${process.versions.node})\n`);
  return passed;
}

/** Returns a directory of stand-ins that fail, so that a quick test can't come to depend on what this machine happens to have. */
function maskSystemPrograms(): string {
  const directory = path.join(cache, "masked-programs");
  mkdirSync(directory, { recursive: true });
  for (const program of SYSTEM_PROGRAMS) {
    const message = `the quick tier runs without ${program}: move this test to the e2e tier (scripts/test-tiers.ts)`;
    writeFileSync(path.join(directory, program), `#!/bin/sh\necho '${message}' >&2\nexit 127\n`, { mode: 0o755 });
  }
  return directory;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

function parseTier(name: string): Tier {
  return TIERS.find((tier) => tier === name) ?? fail(`--tier ${name}: allowed are ${TIERS.join(", ")}`);
}

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}
