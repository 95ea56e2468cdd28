// Steps on a runner that stalls periodically, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { courseSettings } from "../../../src/course/replica/index.ts";
import { VirtualHost } from "../../../src/course/runner/virtual-host.ts";
import type { Step } from "../../../src/course/steps/index.ts";
import { StepWorld } from "../../../src/course/steps/step-world.ts";
import { ownReplica, planted, type Replicas, runStep, stepNamed } from "./virtual-steps.ts";

/** The replicas keep running during a stall, but the runner handles their messages only afterwards. */
function attemptWithStalls(replicas: Replicas, { stallMs, periodMs }: { stallMs: number; periodMs: number }) {
  const world = new StepWorld<string>(stepNamed("stable-leader"), { seed: "1" });
  const backlog: Parameters<typeof world.receive>[] = [];
  let lastTick = 0;
  new VirtualHost(world, { ...replicas(), seed: "1" }).drive({
    receive: (...arrival) => backlog.push(arrival),
    receiveNotUtf8() {},
    exited() {},
    nextDeadline: () => lastTick + 2,
    advance(now) {
      lastTick = now;
      if (now % periodMs < stallMs) return;
      for (const [from, received] of backlog.splice(0)) world.receive(from, { ...received, now });
      world.advance(now);
    },
  });
  return world.attempt();
}

test("stable-leader detects unnecessary elections despite runner stalls far below the election timeout", () => {
  const { outcome, observed } = attemptWithStalls(planted("paper", "never-resets-timer"), {
    stallMs: 60,
    periodMs: 100,
  });
  assert.equal(outcome, "stuck", observed);
});

test("a correct replica passes stable-leader despite short runner stalls", () => {
  assert.equal(attemptWithStalls(planted("paper"), { stallMs: 70, periodMs: 500 }).outcome, "passed");
});

test("stable-leader does not fail a correct replica if the runner stalls for an election timeout", () => {
  for (const periodMs of [1000, 2000, 2400, 2800]) {
    const { outcome, observed } = attemptWithStalls(planted("paper"), { stallMs: 500, periodMs });
    assert.notEqual(outcome, "stuck", observed);
  }
});

test("minority-waits is staged even if the leader's lease expires while the tester is delayed", () => {
  const { leaseTicks = assert.fail("the replica has no lease"), tickMs } = courseSettings.raft;
  const step = stepNamed("minority-waits");
  const delayed: Step = {
    ...step,
    *run(cluster) {
      for (const _ of step.run(cluster)) {
        const isIdle = cluster.client.requests.at(-1)?.answer !== undefined;
        if (isIdle) yield* cluster.sleep((leaseTicks + 1) * tickMs);
        yield;
      }
    },
  };
  for (const seed of [1, 2, 3]) {
    const { verdict, attempts, report } = runStep(delayed, ownReplica, { seed });
    assert.deepEqual([verdict, attempts.length], ["passed", 1], report);
  }
});
