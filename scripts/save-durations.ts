// Updates test/durations.json with the files that have passed in a recorded run of this working tree.
import { writeFileSync } from "node:fs";
import path from "node:path";
import { DURATIONS_FILE, secondsOf } from "./test-durations.ts";
import { ResultLog } from "./test-runner/result-log.ts";
import { testFiles, tierOf } from "./test-tiers.ts";

/** Faster files are omitted, because their order does not matter. */
const SECONDS_MIN = 10;

const root = path.dirname(import.meta.dirname);
using log = new ResultLog(root);
const passed = log.passed();
const files = testFiles(root).filter((file) => tierOf(file) !== "quick");
const durations = files.map((file) => {
  const ms = passed.get(file);
  return [file, ms === undefined ? secondsOf(file) : Math.round(ms / 1000)] as const;
});
const slow = Object.fromEntries(durations.filter(([, seconds]) => seconds >= SECONDS_MIN));
writeFileSync(DURATIONS_FILE, `${JSON.stringify(slow, null, 2)}\n`);
const measured = files.filter((file) => passed.has(file)).length;
console.log(`${measured} of ${files.length} files have a recorded pass for this working tree`);
