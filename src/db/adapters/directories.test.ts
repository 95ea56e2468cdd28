import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { fullnessOf } from "./directories.ts";

// As ramfs, and tmpfs without a limit.
test("a file system that does not count its blocks is not taken for a full one", {
  skip: !existsSync("/proc") && "needs Linux",
}, () => {
  assert.equal(fullnessOf("/proc"), undefined);
});
