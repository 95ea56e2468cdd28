// Agents poll the desired version with serializable reads. A lagging or restarted member makes an agent downgrade.
// Source: https://github.com/etcd-io/etcd/issues/3879
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, retry, think } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const downgrades: string[] = [];
  for (const name of ["agent1", "agent2"]) {
    let installed = 0; // on the host's disk, so it survives a crash
    sim.app(name, async ({ client }) => {
      for (;;) {
        await think();
        const kv = await retry(() => client.getKey("version", { serializable: !isFixed }));
        const desired = Number(kv?.text ?? 0);
        if (desired < installed) downgrades.push(`${name} downgraded from ${installed} to ${desired}`);
        installed = desired;
      }
    });
  }
  sim.app("deployer", async ({ client }) => {
    for (;;) {
      await think();
      await client.increment("version").catch(ignoreOutage);
    }
  });
  await sim.chaos(30_000);
  await sim.sleep(5000);
  check(downgrades.length === 0, downgrades.join(", "));
}
