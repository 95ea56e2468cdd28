import assert from "node:assert/strict";
import { test } from "node:test";
import { similarNames } from "./similar-names.ts";

const KNOWN = ["name", "data-dir", "wal-dir", "cert-file", "key-file", "get", "del"];

test("a name with one slip, or a long one with two, finds the name that was meant", () => {
  for (const typed of ["data-dri", "datadir", "data-dirr", "data-dor", "dta-dri", "DATA_DIR"])
    assert.deepEqual(similarNames(typed, KNOWN), ["data-dir"], typed);
  assert.deepEqual(similarNames("nmae", KNOWN), ["name"]);
});

test("only the closest names are suggested, and none that is far", () => {
  assert.deepEqual(similarNames("gel", KNOWN), ["get", "del"]);
  assert.deepEqual(similarNames("ab-dir", ["abc-dir", "wal-dir"]), ["abc-dir"]);
  for (const typed of ["", "de", "ls", "nope", "log-file"]) assert.deepEqual(similarNames(typed, KNOWN), [], typed);
});
