// Workers take turns as leader, and save a plan in a last-write-wins store. If their clocks differ, it discards a newer plan.
// Source: https://github.com/scylladb/scylladb/issues/10966
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, retry, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  let stored = { term: 0, version: 0 };
  const discarded: number[] = [];
  const store = sim.service("store", {
    save(plan: typeof stored) {
      if (plan.version >= stored.version) stored = plan;
      else if (plan.term > stored.term) discarded.push(plan.term);
    },
  });
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const rebalance = async () => {
        await using leadership = await client.campaign("planner", name, { ttlSeconds: 10 });
        await think(); // computes the plan
        const plan = { term: leadership.revision, version: isFixed ? leadership.revision : Date.now() };
        if (!leadership.lost.aborted) await retry(() => store.save(plan));
      };
      for (;;) {
        await think();
        await rebalance().catch(ignoreOutage);
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(10_000);
  check(discarded.length === 0, `the plan of term ${discarded[0]} lost to an older plan`);
}
