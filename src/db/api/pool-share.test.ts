import assert from "node:assert/strict";
import { pbkdf2 } from "node:crypto";
import { test } from "node:test";
import { promisify } from "node:util";
import { withPoolShare } from "./pool-share.ts";

test("the pool gets only a few tasks at a time, and in the end all of them", async () => {
  let begun = 0;
  const task = () => {
    begun++;
    return promisify(pbkdf2)("password", "salt", 1, 32, "sha256");
  };
  const tasks = Promise.all(Array.from({ length: 1000 }, () => withPoolShare(task)));
  assert.equal(begun, 16);
  await tasks;
  assert.equal(begun, 1000);
});
