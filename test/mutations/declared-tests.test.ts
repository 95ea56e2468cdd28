// Tests `isDeclared`, with which the coverage table of the client's methods checks that its tests exist.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeclared } from "./declared-tests.ts";

test("isDeclared returns false for a test name that the file does not contain", () => {
  const file = "test/client/calls/calls.test.ts";
  assert.equal(isDeclared({ file, name: "a refusal is final" }), false);
  assert.equal(isDeclared({ file, name: "after a timeout a write is indeterminate" }), false);
});
