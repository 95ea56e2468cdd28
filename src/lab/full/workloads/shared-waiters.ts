// Concurrent waiters of one client, which share a watch of the lock's queue. All apps use the same lock. Some waiters
// cancel, while the run's faults and compactions interrupt the watch. The fencing checker verifies mutual exclusion.
import type { Lock } from "../../../client/index.ts";
import { LEASED_PREFIX } from "../users.ts";
import { type Actor, runConcurrently, stagger } from "./actor.ts";

/** No data is stored under this name, because data disables the shared watch. */
const NAME = `${LEASED_PREFIX}shared-waiters`;

export async function waitTogether(actor: Actor): Promise<void> {
  await runConcurrently(actor, { from: 3, to: 6 }, async () => {
    await waitOnce(actor);
    if (actor.stage.phase === "faults" && actor.random.chance(0.3)) await waitOnce(actor);
  });
}

async function waitOnce(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  await stagger(actor);
  const signal = random.chance(0.3) ? AbortSignal.timeout(random.integer({ from: 1, to: 200 })) : undefined;
  try {
    await client.lock(NAME, { ttlSeconds: 3, signal }, (lock) => hold(actor, lock));
  } catch (error) {
    if (signal?.aborted && error === signal.reason) return;
    if (stage.plan.isFaultFree) stage.noteError(error);
    else stage.noteError(error, "not-found"); // faults can make the lease expire
  }
}

async function hold({ stage, app, random }: Actor, { lost, revision }: Lock): Promise<void> {
  const reportFence = (): void => {
    if (lost.aborted) return;
    stage.evidence.fences.push({ series: NAME, app: app.name, fence: revision, at: stage.run.nowMs });
  };
  stage.counts["locks acquired"]++;
  reportFence();
  const holdMsMax = stage.phase === "faults" ? random.pick([10, 300]) : 10;
  await stage.run.sleep(random.integer({ from: 1, to: holdMsMax }));
  reportFence();
}
