// Tests that an idle member stops its timers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../support/eventually.ts";
import { memberInMemory } from "../../support/memory-host.ts";

test("the request timeout timer runs only while requests are pending", async (t) => {
  await using hosted = await memberInMemory();
  const { member, clock } = hosted;
  const timers = { started: 0, cancelled: 0 };
  const every = clock.every.bind(clock);
  t.mock.method(clock, "every", (ms: number, act: () => void) => {
    const timer = every(ms, act);
    timers.started++;
    return {
      cancel() {
        timers.cancelled++;
        timer.cancel();
      },
    };
  });
  const write = () => member.execute({ type: "lease-revoke", id: 1n });
  // The timer may still be running for the member's own startup requests.
  await eventually("a request starts a timer", () => timers.started > 0 || write().then(() => false));
  await eventually("the timer stops", () => timers.cancelled === timers.started);
  const { started } = timers;
  await Promise.all([write(), write()]);
  assert.equal(timers.started, started + 1);
});
