// Ticks on a mocked clock.
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { CourseReplica } from "./course-replica.ts";
import { courseSettings } from "./settings.ts";
import { Ticks } from "./ticks.ts";

const { tickMs } = courseSettings.raft;

test("Ticks batches ticks while idle, and waits one full interval after the replica becomes active", () => {
  mock.timers.enable({ apis: ["setTimeout"] });
  const replica = { isUrgent: false, ticks: 0, tick: () => replica.ticks++ };
  const ticks = new Ticks(replica as unknown as CourseReplica, () => {});
  ticks.reschedule();
  mock.timers.tick(4 * tickMs);
  assert.equal(replica.ticks, 0);
  mock.timers.tick(tickMs);
  assert.equal(replica.ticks, 5);
  // A put arrives when the idle timer is nearly due.
  mock.timers.tick(5 * tickMs - 1);
  replica.isUrgent = true;
  ticks.reschedule();
  mock.timers.tick(tickMs - 1);
  assert.equal(replica.ticks, 5);
  mock.timers.tick(1);
  assert.equal(replica.ticks, 6);
  mock.timers.tick(tickMs);
  assert.equal(replica.ticks, 7);
  mock.timers.reset();
});
