// The estimate of the round trip, from messages with known delays.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RoundTrip } from "./round-trip.ts";

const follower = { isLeader: false };

test("RoundTrip learns from the first message, and follows the delay in both directions", () => {
  assert.equal(estimate([]).usualMs, 0);
  assert.equal(estimate([200]).usualMs, 400);
  assert.equal(estimate([...Array(20).fill(1), ...Array(13).fill(200)]).usualMs, 400);
  assert.equal(estimate([...Array(20).fill(200), ...Array(13).fill(1)]).usualMs, 2);
});

test("RoundTrip ignores the backlog after a pause", () => {
  const roundTrip = estimate([1, 1, 1]);
  for (let clock = 1_000; clock < 9_000; clock += 100) roundTrip.observe({ clock, raft: undefined }, 9_000, follower);
  roundTrip.observe({ clock: 9_099, raft: undefined }, 9_100, follower);
  assert.equal(roundTrip.usualMs, 2);
});

test("RoundTrip is bounded, whatever the sender's clock says", () => {
  assert.equal(estimate([60_000]).usualMs, 5_000);
  assert.equal(estimate([-60_000]).usualMs, 0);
});

/** Observes one message every 100 ms. */
function estimate(delaysMs: readonly number[]): RoundTrip {
  const roundTrip = new RoundTrip();
  for (const [at, ms] of delaysMs.entries())
    roundTrip.observe({ clock: 100 * at - ms, raft: undefined }, 100 * at, follower);
  return roundTrip;
}
