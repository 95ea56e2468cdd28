import assert from "node:assert/strict";
import { test } from "node:test";
import { LateError } from "../api/index.ts";
import { clusterRefusalError, noLeader, stopped, timedOut } from "./errors.ts";

test("timeout and shutdown errors mark a write as indeterminate, but UNAVAILABLE rejections do not", () => {
  const errors = [timedOut(), timedOut("leader-failure"), stopped(), noLeader(), clusterRefusalError("removed")];
  assert.deepEqual(new Set(errors.map(({ code }) => code)), new Set(["unavailable"]));
  assert.deepEqual(
    errors.map((error) => (error instanceof LateError ? error.write : "refused")),
    ["indeterminate", "indeterminate", "indeterminate", "refused", "refused"],
  );
});
