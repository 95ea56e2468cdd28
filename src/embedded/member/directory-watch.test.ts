import assert from "node:assert/strict";
import { test } from "node:test";
import { DirectoryWatch } from "./directory-watch.ts";

test("a directory that can't be pinned leaves the earlier ones open", () => {
  const watch = new DirectoryWatch();
  watch.pin([import.meta.dirname]);
  assert.throws(() => watch.pin([`${import.meta.dirname}/missing`]), { code: "ENOENT" });
  assert.doesNotThrow(() => watch.pin([]));
});
