import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ConcurrencyLimiter } from "./concurrency-limiter.ts";
import { TIMER_MS_MAX } from "./within.ts";

const FOREVER = { deadlineMs: Number.POSITIVE_INFINITY, signals: [] };

/** A limiter whose only slot is taken, and the function that frees it. */
async function fullLimiter(slotMsMax = TIMER_MS_MAX) {
  const limiter = new ConcurrencyLimiter({ inFlightMax: 1, slotMsMax });
  const slot = await limiter.acquire(FOREVER);
  return { limiter, free: () => slot?.[Symbol.dispose]() };
}

test("ConcurrencyLimiter grants a free slot by earliest deadline, then in arrival order", async () => {
  const { limiter, free } = await fullLimiter();
  const order: string[] = [];
  const waiters = Object.entries({ c: Infinity, d: Infinity, b: 9e8, e: Infinity, a: 2e8 });
  const done = waiters.map(async ([name, deadlineMs]) => {
    using _slot = await limiter.acquire({ deadlineMs, signals: [] });
    order.push(name);
  });
  await nextTurn();
  assert.equal(order.length, 0);
  free();
  await Promise.all(done);
  assert.deepEqual(order, ["a", "b", "c", "d", "e"]);
});

test("ConcurrencyLimiter skips aborted and expired waiters, and frees a slot only once", async () => {
  const { limiter, free } = await fullLimiter();
  const controller = new AbortController();
  const aborted = limiter.acquire({ ...FOREVER, signals: [controller.signal] });
  const late = limiter.acquire({ deadlineMs: 0, signals: [] });
  const [second, third] = [limiter.acquire(FOREVER), limiter.acquire(FOREVER)];
  controller.abort();
  assert.deepEqual(await Promise.all([aborted, late]), [undefined, undefined]);
  free();
  free();
  assert.equal(await Promise.race([third, nextTurn("queued")]), "queued");
  for (const slot of [second, third]) (await slot)?.[Symbol.dispose]();
});

test("ConcurrencyLimiter reclaims the slot of a request that never completes", async () => {
  const { limiter } = await fullLimiter(1);
  assert.notEqual(await limiter.acquire(FOREVER), undefined);
});
