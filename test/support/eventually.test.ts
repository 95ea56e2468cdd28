import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "./eventually.ts";

test("eventually retries after false or an error, and returns the first other result", async () => {
  const attempts = [() => false, () => assert.fail("too early"), () => Promise.reject(new Error("still")), () => 0];
  assert.equal(await eventually<unknown>("it is zero", () => attempts.shift()?.()), 0);
});

test("eventually's timeout error names the condition and the last error", async () => {
  const cause = new Error("connection refused");
  await assert.rejects(
    eventually("the port is open", () => Promise.reject(cause), { timeoutMs: 20 }),
    { message: "timed out after 20 ms waiting until the port is open; last error: connection refused", cause },
  );
});
