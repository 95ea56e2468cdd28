// A cache is filled from a database and invalidated by a watch. An invalidation that overtakes a fill leaves the old price for good.
import type { Simulation } from "../../../src/testing/index.ts";
import { check, retry, sleep, think } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const prices = [0, 0, 0];
  const db = sim.service("db", {
    read: (item: number) => prices[item] ?? 0,
    write: (item: number, price: number) => {
      prices[item] = Math.max(price, prices[item] ?? 0);
    },
  });
  const pick = () => Math.floor(Math.random() * prices.length);
  const stale: number[] = [];
  for (const name of ["web1", "web2"]) {
    sim.app(name, async ({ client }) => {
      const cache = new Map<number, number>();
      const announced = await retry(() => client.live("changed/", { parse: Number }));
      let generation = 0;
      announced.onChange((items) => {
        generation++;
        for (const item of items) cache.delete(Number(item));
      });
      for (;;) {
        await sleep(Math.random() * 400);
        const item = pick();
        if (cache.has(item)) {
          if ((cache.get(item) ?? 0) < (announced.get(String(item)) ?? 0)) stale.push(item);
          continue;
        }
        const before = generation;
        const price = await retry(() => db.read(item));
        if (!isFixed || generation === before) cache.set(item, price);
      }
    });
  }
  const admin = sim.client();
  let isOpen = true;
  const chaos = sim.chaos(30_000).then(() => (isOpen = false));
  for (let price = 1; isOpen; price++) {
    const item = pick();
    await retry(() => db.write(item, price));
    await retry(() => admin.put(`changed/${item}`, String(price)));
    await think();
  }
  await chaos;
  check(stale.length === 0, "an old price was served after its invalidation had arrived");
}
