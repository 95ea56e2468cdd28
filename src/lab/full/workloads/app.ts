// An app: a process with one client and several activities. After a crash it starts again with a new client.
import { connectionOf } from "../../../client/internal/index.ts";
import type { AppPlan, RunPlan, SideActivity } from "../plan.ts";
import type { RunStage } from "../stage.ts";
import { ELECTION_NAME, LOCK_NAME } from "../users.ts";
import { type Actor, repeat } from "./actor.ts";
import { batchOnce } from "./batches.ts";
import { evictOnce } from "./evictions.ts";
import { writeExpiringOnce } from "./expiring-keys.ts";
import { jobOnce } from "./jobs.ts";
import { renewOnStreamOnce } from "./keep-alive-streams.ts";
import { callOnce } from "./key-values.ts";
import { campaignOnce, leaseOnce, lockOnce, observeOnce } from "./leases.ts";
import { listOnce } from "./listings.ts";
import { mixCallsOnce } from "./mixed-calls.ts";
import { overlapOnce } from "./overlaps.ts";
import { queueOnce } from "./queue-services.ts";
import { testRecipeOnce } from "./recipe-scenarios.ts";
import { shareStreamOnce } from "./watch-streams.ts";
import { watchOnce } from "./watches.ts";

interface Activity {
  readonly step: (actor: Actor) => Promise<void>;
  /** The end of the run waits for activities that write. */
  readonly writes: boolean;
  /**
   * The name under which the recovery check tracks the activity, or undefined if it is not tracked. All contenders of a
   * lock share one name, so it suffices that any of them acquires the lock.
   */
  readonly recoveryCheckName: (name: string, plan: RunPlan) => string | undefined;
}

const ACTIVITIES: Readonly<Record<SideActivity | "calls", Activity>> = {
  calls: { step: callOnce, writes: true, recoveryCheckName: (name) => name },
  watch: { step: watchOnce, writes: false, recoveryCheckName: (name) => name },
  stream: { step: shareStreamOnce, writes: false, recoveryCheckName: () => undefined },
  "keep-alive stream": { step: renewOnStreamOnce, writes: false, recoveryCheckName: () => undefined },
  queue: { step: queueOnce, writes: true, recoveryCheckName: () => undefined },
  eviction: { step: evictOnce, writes: true, recoveryCheckName: () => undefined },
  batch: { step: batchOnce, writes: true, recoveryCheckName: () => undefined },
  overlap: { step: overlapOnce, writes: true, recoveryCheckName: () => undefined },
  "mixed calls": { step: mixCallsOnce, writes: true, recoveryCheckName: () => undefined },
  job: { step: jobOnce, writes: true, recoveryCheckName: () => undefined },
  list: { step: listOnce, writes: true, recoveryCheckName: () => undefined },
  expiry: { step: writeExpiringOnce, writes: true, recoveryCheckName: () => undefined },
  recipes: { step: testRecipeOnce, writes: true, recoveryCheckName: () => undefined },
  lease: { step: leaseOnce, writes: true, recoveryCheckName: (name) => name },
  lock: { step: lockOnce, writes: true, recoveryCheckName: () => LOCK_NAME },
  campaign: { step: campaignOnce, writes: true, recoveryCheckName: () => ELECTION_NAME },
  observe: {
    step: observeOnce,
    writes: false,
    recoveryCheckName: (name, { apps }) =>
      apps.some(({ activities }) => activities.includes("campaign")) ? name : undefined,
  },
};

export function startApp(stage: RunStage, app: AppPlan): void {
  const kinds = [...Array.from({ length: app.callers }, () => "calls" as const), ...app.activities];
  let startCount = 0;
  stage.run.app(app.name, () => {
    const random = stage.run.random(`${app.name}/life ${++startCount}`);
    const members = random.shuffle([...stage.initialMembers, ...stage.joiners]);
    const client = stage.connect(app.user, { members, requestTimeoutMs: app.requestTimeoutMs, ...app.dialing });
    connectionOf(client).pageSizes = app.pageSizes;
    const limiter = connectionOf(client).limiters.calls;
    const { callsInFlightMax } = stage.plan;
    if (callsInFlightMax !== undefined) limiter.inFlightMax = { ...limiter.inFlightMax, calls: callsInFlightMax };
    const loops = kinds.map((kind, index) => {
      const { step, writes, recoveryCheckName } = ACTIVITIES[kind];
      const name = `${app.name} ${kind}`;
      const actor = { stage, app, name, client, random: stage.run.random(`${app.name}/life ${startCount}/${index}`) };
      const checkName = recoveryCheckName(name, stage.plan);
      if (checkName !== undefined) stage.expectRecovery(checkName);
      return writes ? stage.runToCompletion(`${name} ${index + 1}`, () => repeat(actor, step)) : repeat(actor, step);
    });
    return Promise.all(loops);
  });
}
