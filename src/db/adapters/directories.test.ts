import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { diskFullMessage } from "./directories.ts";

// Like ramfs and an unlimited tmpfs, /proc reports zero blocks.
test("a file system that reports no block counts is not treated as full", {
  skip: !existsSync("/proc") && "needs Linux",
}, () => {
  assert.equal(diskFullMessage("/proc"), undefined);
});
