// A restarted server finds its key, and considers itself registered. The key has the old process's lease, and soon expires.
// Source: https://github.com/hseeberger/constructr/issues/42
import { compare, op } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, list, retry, sleep, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const key = `servers/${name}`;
      const register = async (lease: bigint) => {
        await client
          .txn()
          .when(compare.version(key, "=", 0))
          .do(op.put(key, name, { lease }))
          .commit();
        const kv = await client.getKey(key);
        return isFixed ? kv?.lease === lease : kv?.text === name;
      };
      for (;;) {
        const lease = await retry(() => client.lease(10));
        let isRegistered = false;
        while (!lease.lost.aborted) {
          if (!isRegistered) isRegistered = (await register(lease.id).catch(ignoreOutage)) === true;
          await sleep(1000);
        }
        lease.close();
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(40_000);
  const servers = (await list(sim.client(), "servers/")).map((kv) => kv.text);
  for (const name of WORKERS) check(servers.includes(name), `${name} is running, but isn't registered`);
}
