// A rate limiter creates a counter, and sets its TTL in a second write. Without that write, the user's window never ends.
// Source: https://github.com/redis/redis/issues/4548
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, list, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const window = { ttlSeconds: 10 };
  let isOpen = true;
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const count = async (key: string) => {
        if (isFixed) return client.increment(key, window);
        const hits = await client.increment(key);
        if (hits === 1) await client.update(key, (kv) => kv?.text, window);
        return hits;
      };
      while (isOpen) {
        await think();
        await count(`hits/user${Math.floor(Math.random() * 5)}`).catch(ignoreOutage);
      }
    });
  }
  await sim.chaos(30_000);
  isOpen = false;
  await sim.sleep(40_000);
  const [counter] = await list(sim.client(), "hits/");
  check(counter === undefined, `${counter?.keyText} never expires`);
}
