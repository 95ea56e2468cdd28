// Runs tiers of tests.
//
//   node scripts/run-tests.ts [--tier quick|e2e|sim|deploy]... [--gate] [--record|--resume] [--slowest COUNT] [WORD...]
//
// Words select the files whose path contains one of them. Without --tier, words select from every tier, and no words
// mean the quick tier. The quick tier runs first. The other tiers run together, to overlap CPU work with waiting.
// --gate leaves out the suites that are too slow for the CI gate, and lists them if the others pass.
// --record logs each file's result for this working tree. --resume does so too, and skips the files that have passed.
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { isInGate } from "./test-gate.ts";
import { ResultLog } from "./test-runner/result-log.ts";
import { runTier } from "./test-runner/run-tier.ts";
import { jobsOf, SYSTEM_PROGRAMS, TIERS, type Tier, testFiles, tierOf } from "./test-tiers.ts";

const root = path.dirname(import.meta.dirname);
const cache = path.join(root, "node_modules", ".cache");
const { values, positionals: words } = parseArgs({
  options: {
    tier: { type: "string", multiple: true },
    gate: { type: "boolean", default: false },
    record: { type: "boolean", default: false },
    resume: { type: "boolean", default: false },
    slowest: { type: "string", default: "3" },
  },
  allowPositionals: true,
});

const tiers: readonly Tier[] = values.tier?.map(parseTier) ?? (words.length === 0 ? ["quick"] : TIERS);
const isSelected = (file: string): boolean => words.length === 0 || words.some((word) => file.includes(word));
const selected = testFiles(root).filter((file) => tiers.includes(tierOf(file)) && isSelected(file));
const unmatched = words.find((word) => !selected.some((file) => file.includes(word)));
if (unmatched !== undefined) fail(`no test file of ${tiers.join(", ")} has ${unmatched} in its path`);

const leftOut = values.gate ? selected.filter((file) => !isInGate(file)) : [];
const required = selected.filter((file) => !leftOut.includes(file));
if (required.length === 0) fail("the gate leaves out every selected file: run them without --gate");
if (values.gate) process.env["KEELSON_SHORT_RUN"] = "1";

using log = values.record || values.resume ? new ResultLog(root) : undefined;
const reused = values.resume ? log?.passed() : undefined;
const toRun = required.filter((file) => !reused?.has(file));
if (values.resume)
  console.log(`resuming: ${required.length - toRun.length} of ${required.length} files have passed for this tree`);

// The processes of the tests share compiled code, as under bin/keelson.
process.env["NODE_COMPILE_CACHE"] ??= path.join(cache, "compile");
const searchPath = process.env["PATH"] ?? "";
for (const isQuick of [true, false]) {
  const files = toRun.filter((file) => (tierOf(file) === "quick") === isQuick);
  if (files.length === 0) continue;
  process.env["PATH"] = isQuick ? `${maskSystemPrograms()}${path.delimiter}${searchPath}` : searchPath;
  const tier = TIERS.filter((one) => files.some((file) => tierOf(file) === one)).join("+");
  const jobs = jobsOf(files, { mayShare: isQuick });
  if (!(await runTier(jobs, { tier, cwd: root, slowest: Number(values.slowest), log }))) process.exitCode = 1;
}
log?.printUnsuccessful();
// After a failure, the output must end with the failed tests, because CI systems may show only its last lines.
if (leftOut.length > 0 && process.exitCode !== 1) {
  console.log("The gate left out these files. To run one, use `npm test -- FILE`:");
  for (const file of leftOut) console.log(`  ${file}`);
}

/**
 * Returns a directory of failing stubs for the system programs, so that a quick test cannot depend on what happens to
 * be installed.
 */
function maskSystemPrograms(): string {
  const directory = path.join(cache, "masked-programs");
  mkdirSync(directory, { recursive: true });
  for (const program of SYSTEM_PROGRAMS) {
    const message = `the quick tier runs without ${program}: name this file *.e2e.test.ts`;
    writeFileSync(path.join(directory, program), `#!/bin/sh\necho '${message}' >&2\nexit 127\n`, { mode: 0o755 });
  }
  return directory;
}

function parseTier(name: string): Tier {
  return TIERS.find((tier) => tier === name) ?? fail(`--tier ${name}: must be one of ${TIERS.join(", ")}`);
}

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}
