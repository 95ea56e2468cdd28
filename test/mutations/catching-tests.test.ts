// Checks that the bugs and tests named in catching-tests.ts exist. The sim tier verifies that the tests catch the bugs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { plantedBugs } from "./catalogue/index.ts";
import { catchingTests } from "./catching-tests.ts";
import { isDeclared } from "./declared-tests.ts";

test("each bug in catching-tests.ts is in the mutation catalogue, and is listed once", () => {
  const listed = catchingTests.map(([bug]) => bug);
  const known = plantedBugs.map(({ name }) => name).filter((name) => listed.includes(name));
  assert.deepEqual(listed.toSorted(), known.toSorted());
});

test("each test in catching-tests.ts is declared in its file", () => {
  const missing = catchingTests.filter(([, named]) => !isDeclared(named));
  assert.deepEqual(missing, [], "after renaming or moving a test, update test/mutations/catching-tests.ts");
});

test("isDeclared returns false for a test name that the file does not contain", () => {
  const file = "test/client/calls/calls.test.ts";
  assert.equal(isDeclared({ file, name: "a refusal is final" }), false);
  assert.equal(isDeclared({ file, name: "after a timeout a write is indeterminate" }), false);
});
