// The list of catching tests names bugs and tests that exist. The sim tier proves that the tests catch the bugs.
import assert from "node:assert/strict";
import { test } from "node:test";
import evidence from "../../docs/evidence/reliability/results.json" with { type: "json" };
import { plantedBugs } from "./catalogue/index.ts";
import { catchingTests } from "./catching-tests.ts";
import { isDeclared } from "./declared-tests.ts";

test("each bug in the list is in the catalogue, and has one test", () => {
  const listed = catchingTests.map(([bug]) => bug);
  const known = plantedBugs.map(({ name }) => name).filter((name) => listed.includes(name));
  assert.deepEqual(listed.toSorted(), known.toSorted());
});

test("each test in the list is in its file", () => {
  const missing = catchingTests.filter(([, named]) => !isDeclared(named));
  assert.deepEqual(missing, [], "after renaming or moving a test, update test/mutations/catching-tests.ts");
});

test("each bug that survived the release's hunt is in the list", () => {
  const { results } = evidence;
  const hunted = [results["bugs-core"], results["bugs-members"], results["bugs-full"], results["bugs-join"]].flat();
  const survivors = hunted.filter((bug) => !("rule" in bug)).map(({ name }) => name);
  assert.deepEqual(
    survivors.filter((name) => !catchingTests.some(([bug]) => bug === name)),
    [],
  );
});

test("a name that its file doesn't have is noticed", () => {
  const file = "test/client/calls/calls.test.ts";
  assert.equal(isDeclared({ file, name: "a refusal is final" }), false);
  assert.equal(isDeclared({ file, name: "after a timeout a write is indeterminate" }), false);
});
