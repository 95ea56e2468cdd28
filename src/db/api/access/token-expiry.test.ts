import assert from "node:assert/strict";
import { test } from "node:test";
import { TokenExpiry } from "./token-expiry.ts";

test("a member that has not seen a token goes by its time of issue, so a restart revives none", () => {
  assert.equal(new TokenExpiry({ ttlMs: 10 }).use("t", { issuedMs: 100, nowMs: 109 }), true);
  assert.equal(new TokenExpiry({ ttlMs: 10 }).use("t", { issuedMs: 100, nowMs: 110 }), false);
});

test("a refused use doesn't extend a token", () => {
  const expiry = new TokenExpiry({ ttlMs: 10 });
  const uses = [105, 114, 124, 125].map((nowMs) => expiry.use("t", { issuedMs: 100, nowMs }));
  assert.deepEqual(uses, [true, true, false, false]);
});
