// Ids are made of the time, a worker number and a sequence. They are meant to grow, but the clock may step back.
import type { Simulation } from "../../../src/testing/index.ts";
import { check, retry, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const issued = new Map<number, bigint[]>();
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const worker = (await retry(() => client.put("workers", name))).header.revision;
      issued.set(worker, []);
      let [last, sequence] = [0, 0];
      for (;;) {
        await think();
        const now = isFixed ? Math.max(last, Date.now()) : Date.now();
        sequence = now === last ? sequence + 1 : 0;
        last = now;
        issued.get(worker)?.push((BigInt(now) << 22n) | (BigInt(worker) << 12n) | BigInt(sequence));
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(5000);
  for (const ids of issued.values())
    check(
      ids.every((id, n) => n === 0 || id > (ids[n - 1] ?? 0n)),
      "an id is not above the one before",
    );
}
