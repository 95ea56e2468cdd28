// Golden files: expected text that is reviewed like code. After an intended change, `npm run golden` rewrites all of
// them.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";

/** Asserts that `file` contains `actual`. With KEELSON_REWRITE_GOLDEN set, writes it there instead. */
export function assertGolden(file: string, actual: string): void {
  if (process.env["KEELSON_REWRITE_GOLDEN"] !== undefined) writeFileSync(file, actual);
  else assert.equal(actual, readFileSync(file, "utf8"));
}
