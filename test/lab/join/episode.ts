// Scripted tests on the hosts of the system `join`, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RunTimeline, runExclusively, runUntilDone } from "../../../src/lab/engine/index.ts";
import type { JoinPlan } from "../../../src/lab/join/plan.ts";
import { awaitRecovery } from "../../../src/lab/join/recovery.ts";
import { JoinStage } from "../../../src/lab/join/stage.ts";
import { type VirtualWait, wait } from "../../../src/lab/join/waiting.ts";
import { THREE_CALM_HOSTS } from "./calm-plan.ts";

const LOOK_EVERY_MS = 100;
const LIMIT_MS = 500_000;
/** The time for the cluster to reach its newest version, and for all members to record it. */
const SETTLING_MS = 2000;

/** Declares a test whose script begins when three hosts have formed a cluster. A writer runs concurrently. */
export function episode(name: string, script: (stage: JoinStage) => VirtualWait, plan: Partial<JoinPlan> = {}): void {
  test(name, () =>
    runExclusively(async () => {
      const timeline = new RunTimeline("1", undefined);
      const stage = new JoinStage(timeline, { ...THREE_CALM_HOSTS, ...plan });
      const steps = (function* (): VirtualWait {
        yield* awaitRecovery(stage);
        yield* wait(stage, SETTLING_MS);
        yield* script(stage);
      })();
      let isOver = false;
      const look = (): void => {
        isOver = steps.next().done === true;
        timeline.queue.after(LOOK_EVERY_MS, look);
      };
      timeline.queue.after(0, look);
      await runUntilDone(timeline, { isDone: () => isOver, limitMs: LIMIT_MS, subject: "the episode" });
      await stage.end();
      assert.ifError(timeline.failure?.error);
    }),
  );
}
