// A failed write skips the release of a lock with the default TTL. The client renews the lock forever, and all workers block.
// Source (locks within one process): https://github.com/PeerWasp/PeerWasp/issues/50
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, sleep, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  let published = 0;
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const publish = async () => {
        await sleep(100); // renders the report
        await client.put("report", name);
        published++;
      };
      const publishUnderLock = async () => {
        if (isFixed) return client.lock("publisher", publish);
        const lock = await client.lock("publisher");
        await publish();
        await lock.release();
      };
      for (;;) {
        await think();
        await publishUnderLock().catch(ignoreOutage);
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(10_000);
  // The lock of a crashed worker may block the others for a whole TTL.
  const before = published;
  for (let seconds = 0; seconds < 130 && published === before; seconds++) await sim.sleep(1000);
  check(published > before, "the lock is still held two TTLs after the faults");
}
