import assert from "node:assert/strict";
import { test } from "node:test";
import { memberClock } from "./system-clock.ts";

test("on Linux, the member clock includes suspended time and ignores wall clock changes", () => {
  const times = { monotonic: 50, wall: 1_000_000, uptime: 7000 };
  const pass = (ms: number, clocks: readonly (keyof typeof times)[]): void => {
    for (const name of clocks) times[name] += ms;
  };
  const clock = memberClock("linux", {
    monotonic: () => times.monotonic,
    wall: () => times.wall,
    uptime: () => Math.floor(times.uptime / 10) * 10,
  });
  assert.equal(clock.now(), 50);
  pass(1000, ["monotonic", "wall", "uptime"]);
  assert.equal(clock.now(), 1050);
  pass(3_600_000, ["wall", "uptime"]); // suspended
  assert.equal(clock.now(), 3_601_050);
  pass(-7_200_000, ["wall"]); // the wall clock is set back
  assert.equal(clock.now(), 3_601_050);
  pass(20, ["monotonic", "wall", "uptime"]);
  assert.equal(clock.now(), 3_601_070);
});

test("on macOS, the member clock ignores wall clock changes despite the coarse uptime", () => {
  let [sinceBootMs, wallStepMs] = [950, 0];
  const clock = memberClock("darwin", {
    monotonic: () => sinceBootMs,
    wall: () => 1_000_000 + sinceBootMs + wallStepMs,
    uptime: () => Math.floor(sinceBootMs / 1000) * 1000,
  });
  const before = clock.now();
  [sinceBootMs, wallStepMs] = [1010, 200];
  assert.equal(clock.now() - before, 60);
});
