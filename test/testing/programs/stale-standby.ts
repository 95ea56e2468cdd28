// A standby loads its state at startup instead of after its election. On failover, it reuses the old leader's batch numbers.
// Source: https://github.com/tikv/pd/issues/2211
import { compare, op } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, repeated, retry, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const batches: number[] = [];
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const load = async () => Number((await retry(() => client.getKey("last-batch")))?.text ?? 0);
      let last = await load();
      await client.elect("scheduler", async ({ signal, held }) => {
        if (isFixed) last = await load();
        for (;;) {
          await think();
          signal.throwIfAborted();
          // Zero padding lets the comparison reject a late write of a lower number.
          const value = String(++last).padStart(8, "0");
          const advance = op.txn({
            when: [compare.value("last-batch", ">", value)],
            otherwise: [op.put("last-batch", value)],
          });
          if ((await retry(() => client.txn().when(held).do(advance).commit())).succeeded) batches.push(last);
        }
      });
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(20_000);
  check(repeated(batches) === undefined, `batch ${repeated(batches)} was scheduled twice`);
}
