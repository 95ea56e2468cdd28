import assert from "node:assert/strict";
import { test } from "node:test";
import { DirectoryWatch } from "./directory-watch.ts";

test("DirectoryWatch keeps its pinned directories open if pinning another directory fails", () => {
  const watch = new DirectoryWatch();
  watch.pin([import.meta.dirname]);
  assert.throws(() => watch.pin([`${import.meta.dirname}/missing`]), { code: "ENOENT" });
  assert.doesNotThrow(() => watch.pin([]));
});
