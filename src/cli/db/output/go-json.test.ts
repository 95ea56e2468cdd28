import assert from "node:assert/strict";
import { test } from "node:test";
import { writeJson } from "./go-json.ts";

test("writeJson escapes strings as Go does", () => {
  assert.equal(writeJson('<>&\u2028\u2029\b\f\n"'), String.raw`"\u003c\u003e\u0026\u2028\u2029\u0008\u000c\n\""`);
});

test("writeJson round-trips names and values with any character after a backslash", () => {
  const characters = [...'\\bfu<"\b\f\u2028'];
  for (const text of characters.flatMap((a) => characters.flatMap((b) => characters.map((c) => a + b + c))))
    assert.deepEqual(JSON.parse(writeJson({ [text]: text })), { [text]: text });
});
