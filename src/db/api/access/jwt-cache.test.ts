import assert from "node:assert/strict";
import { test } from "node:test";
import { CACHED_CHARACTERS_MAX, JwtCache } from "./jwt-cache.ts";

test("a cached token is valid only from nbf until just before exp, also if the clock is set back", () => {
  const cache = new JwtCache();
  cache.add("token", { nbf: 10, exp: 20 });
  const isValid = [10_000, 19_999, 20_000, 9999].map((nowMs) => cache.claimsOf("token", nowMs) !== undefined);
  assert.deepEqual(isValid, [true, true, false, false]);
  assert.equal(cache.claimsOf("other", 10_000), undefined);
});

test("the cache is bounded by the length of its tokens, and counts each token once", () => {
  const cache = new JwtCache();
  const [a = "", b = "", c = ""] = [..."abc"].map((letter) => letter.repeat(CACHED_CHARACTERS_MAX / 2));
  const cached = () => [a, b, c].map((token) => cache.claimsOf(token, 0) !== undefined);
  for (const token of [a, a, b]) cache.add(token, { exp: 1 });
  assert.deepEqual(cached(), [true, true, false]);
  cache.add(c, { exp: 1 });
  assert.deepEqual(cached(), [false, false, true]);
});
