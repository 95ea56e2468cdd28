import assert from "node:assert/strict";
import { test } from "node:test";
import { StepClock, TICK_MS } from "./step-clock.ts";

for (const [stalls, gapsMs, isDisturbed] of [
  ["a few short stalls", [70, 70, 70], false],
  ["one stall above the tolerance", [160], true],
  ["short stalls for over a fifth of the time", [140, 140, 140, 140, 140], true],
] as const) {
  test(`StepClock reports a period with ${stalls} as ${isDisturbed ? "disturbed" : "undisturbed"}`, () => {
    const clock = new StepClock();
    clock.advanceTo(1000);
    const wasDisturbed = clock.watchStalls(150);
    while (clock.now < 2000) clock.advanceTo(clock.now + TICK_MS);
    for (const gapMs of gapsMs) clock.advanceTo(clock.now + gapMs);
    assert.equal(wasDisturbed(), isDisturbed);
  });
}
