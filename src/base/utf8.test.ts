import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeText, encodeText } from "./utf8.ts";

test("encodeText and decodeText agree with TextEncoder for strings of various lengths", () => {
  for (const length of [0, 8, 9, 1024, 1025, 2048, 300_000]) {
    const ascii = Array.from({ length }, (_, at) => String.fromCharCode(at % 127)).join("");
    for (const text of [ascii, `${ascii}é€😀`]) {
      const bytes = new TextEncoder().encode(text);
      assert.deepEqual(encodeText(text), bytes);
      assert.ok(decodeText(bytes) === text, `${text.length} characters`);
    }
  }
});
