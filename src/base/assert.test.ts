import { equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { assert, invariantOf } from "./assert.ts";

test("a failed assertion reads as a failure, and still has the invariant that scenario files record", () => {
  throws(
    () => assert(false, "the log is intact"),
    (error: Error) => {
      equal(String(error), "AssertionError: invariant violated: the log is intact");
      return invariantOf(error) === "the log is intact";
    },
  );
  equal(invariantOf(new TypeError("another error")), "another error");
});
