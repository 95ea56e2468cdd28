// The leader's loop never checks its signal, so it keeps running alongside the next leader. The TTL is the default.
import type { Simulation } from "../../../src/testing/index.ts";
import { check, sleep, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const callers = new Set<string>();
  const cloud = sim.service("cloud", { reconcile: (name: string) => void callers.add(name) });
  for (const name of WORKERS) {
    sim.app(name, ({ client }) =>
      client.elect("controller", async ({ signal }) => {
        for (;;) {
          if (isFixed) signal.throwIfAborted();
          await cloud.reconcile(name).catch(() => {});
          await sleep(1000);
        }
      }),
    );
  }
  await sim.chaos(30_000);
  await sim.sleep(20_000);
  callers.clear();
  await sim.sleep(3000);
  check(callers.size <= 1, `${[...callers].join(" and ")} both lead, long after the faults`);
}
