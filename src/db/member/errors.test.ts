import assert from "node:assert/strict";
import { test } from "node:test";
import { LateError } from "../api/index.ts";
import { clusterRefusalError, noLeader, stopped, timedOut } from "./errors.ts";

test("a timeout and a stop leave a write indeterminate, but a refusal with the same code doesn't", () => {
  const errors = [timedOut(), timedOut("leader-failure"), stopped(), noLeader(), clusterRefusalError("removed")];
  assert.deepEqual(new Set(errors.map(({ code }) => code)), new Set(["unavailable"]));
  assert.deepEqual(
    errors.map((error) => (error instanceof LateError ? error.write : "refused")),
    ["indeterminate", "indeterminate", "indeterminate", "refused", "refused"],
  );
});
