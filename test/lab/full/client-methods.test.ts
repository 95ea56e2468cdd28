// The table of the client's methods is complete, and names tests that exist.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PUBLIC_METHODS } from "../../client/public-methods.ts";
import { isDeclared } from "../../mutations/declared-tests.ts";
import { CHECKS } from "./client-methods.ts";

test("every public client method has a row in the coverage table", () => {
  const methods = PUBLIC_METHODS.filter((name) => !/^(compare|op)\./.test(name));
  assert.deepEqual(
    methods.filter((name) => !CHECKS.has(name)),
    [],
  );
});

test("every test named in the client coverage table exists", () => {
  const missing = [...CHECKS].filter(([, check]) => "file" in check && !isDeclared(check));
  assert.deepEqual(missing, [], "after renaming or moving a test, update test/lab/full/client-methods.ts");
});
