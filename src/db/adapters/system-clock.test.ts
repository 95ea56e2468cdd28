import assert from "node:assert/strict";
import { test } from "node:test";
import { UptimeClock } from "./system-clock.ts";

test("the clock counts the time of suspensions, whatever the wall clock is set to", () => {
  const times = { monotonic: 50, wall: 1_000_000, uptime: 7000 };
  const pass = (ms: number, clocks: readonly (keyof typeof times)[]): void => {
    for (const name of clocks) times[name] += ms;
  };
  const clock = new UptimeClock({
    monotonic: () => times.monotonic,
    wall: () => times.wall,
    uptime: () => Math.floor(times.uptime / 10) * 10,
  });
  assert.equal(clock.now(), 50);
  pass(1000, ["monotonic", "wall", "uptime"]);
  assert.equal(clock.now(), 1050);
  pass(3_600_000, ["wall", "uptime"]); // suspended
  assert.equal(clock.now(), 3_601_050);
  pass(-7_200_000, ["wall"]); // set
  assert.equal(clock.now(), 3_601_050);
  pass(20, ["monotonic", "wall", "uptime"]);
  assert.equal(clock.now(), 3_601_070);
});
