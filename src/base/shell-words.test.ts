import assert from "node:assert/strict";
import { test } from "node:test";
import { shellWords } from "./shell-words.ts";

test("shellWords quotes only words that need quoting or match alsoQuote", () => {
  assert.equal(shellWords(["--a=b:1,c", "", "a b", "$a", "it's"]), String.raw`--a=b:1,c '' 'a b' '$a' 'it'\''s'`);
  assert.equal(shellWords(["a,b", "c"], { alsoQuote: /,/ }), "'a,b' c");
});
