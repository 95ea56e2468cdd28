// Rewrites test/durations.json from the results that `.ci/run all` has recorded for this working tree.
import { writeFileSync } from "node:fs";
import path from "node:path";
import { DURATIONS_FILE } from "./test-durations.ts";
import { ResultLog } from "./test-runner/result-log.ts";
import { testFiles, tierOf } from "./test-tiers.ts";

/** Faster files are omitted, because their order does not matter. */
const SECONDS_MIN = 10;

const root = path.dirname(import.meta.dirname);
process.env["CI"] = "true"; // selects the results of .ci/run
using log = new ResultLog(root);
const passed = log.passed();
const files = testFiles(root).filter((file) => tierOf(file) !== "quick");
const unmeasured = files.filter((file) => !passed.has(file));
if (unmeasured.length > 0) {
  console.error(`${unmeasured.length} files have not passed for this working tree: run \`.ci/run all --resume\``);
  process.exitCode = 1;
} else {
  const durations = files.map((file) => [file, Math.round((passed.get(file) ?? 0) / 1000)] as const);
  const slow = Object.fromEntries(durations.filter(([, seconds]) => seconds >= SECONDS_MIN));
  writeFileSync(DURATIONS_FILE, `${JSON.stringify(slow, null, 2)}\n`);
}
