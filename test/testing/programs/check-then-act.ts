// A host looks for a free address, and then takes it without a comparison.
import { compare, op } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, repeated, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const assigned: string[] = [];
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const allocate = async () => {
        const { count } = await client.get("addresses/", { prefix: true, countOnly: true });
        const key = `addresses/10.0.0.${count + 1}`;
        if (!isFixed) await client.put(key, name);
        else if (
          !(
            await client
              .txn()
              .when(compare.version(key, "=", 0))
              .do(op.put(key, name))
              .commit()
          ).succeeded
        )
          return;
        assigned.push(key);
      };
      for (;;) {
        await think();
        await allocate().catch(ignoreOutage);
      }
    });
  }
  await sim.chaos(30_000);
  check(repeated(assigned) === undefined, `${repeated(assigned)} was assigned twice`);
}
