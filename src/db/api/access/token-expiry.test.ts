import assert from "node:assert/strict";
import { test } from "node:test";
import { TokenExpiry } from "./token-expiry.ts";

test("token expiry falls back to the issue time, so a restart does not revive an expired token", () => {
  assert.equal(new TokenExpiry({ ttlMs: 10 }).use("t", { issuedMs: 100, nowMs: 109 }), true);
  assert.equal(new TokenExpiry({ ttlMs: 10 }).use("t", { issuedMs: 100, nowMs: 110 }), false);
});

test("using an expired token does not extend its lifetime", () => {
  const expiry = new TokenExpiry({ ttlMs: 10 });
  const uses = [105, 114, 124, 125].map((nowMs) => expiry.use("t", { issuedMs: 100, nowMs }));
  assert.deepEqual(uses, [true, true, false, false]);
});
