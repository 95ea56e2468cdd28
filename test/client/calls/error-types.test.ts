// The compiler checks the narrowing of the error types, and the test their values.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CompactedError, IndeterminateError, RestoredError } from "../../../src/client/index.ts";

test("error.name narrows a union type that includes CompactedError", () => {
  const resumeAt = (error: CompactedError | IndeterminateError): number =>
    error.name === "IndeterminateError" ? 0 : error.compactRevision;
  const errors = [
    new IndeterminateError("unavailable", "lost"),
    new CompactedError(7),
    new RestoredError({ revision: 2n, seen: 9n }),
  ];
  assert.deepEqual(errors.map(resumeAt), [0, 7, 3]);
});
