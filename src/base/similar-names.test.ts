import assert from "node:assert/strict";
import { test } from "node:test";
import { similarNames } from "./similar-names.ts";

const KNOWN = ["name", "data-dir", "wal-dir", "cert-file", "key-file", "get", "del"];

test("similarNames tolerates one typo, or two in a long name", () => {
  for (const typed of ["data-dri", "datadir", "data-dirr", "data-dor", "dta-dri", "DATA_DIR"])
    assert.deepEqual(similarNames(typed, KNOWN), ["data-dir"], typed);
  assert.deepEqual(similarNames("nmae", KNOWN), ["name"]);
});

test("similarNames returns only the closest names within the edit distance limit", () => {
  assert.deepEqual(similarNames("gel", KNOWN), ["get", "del"]);
  assert.deepEqual(similarNames("ab-dir", ["abc-dir", "wal-dir"]), ["abc-dir"]);
  for (const typed of ["", "de", "ls", "nope", "log-file"]) assert.deepEqual(similarNames(typed, KNOWN), [], typed);
});
