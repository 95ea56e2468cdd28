// Workers add guests to a list under a short lock. A worker whose lock has expired overwrites the additions of later holders.
// Source: https://github.com/etcd-io/etcd/issues/11457
import { op } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, list, sleep, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const confirmed: string[] = [];
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const invite = (guest: string) =>
        client.lock("guest-lock", { ttlSeconds: 5 }, async ({ held }) => {
          const guests = (await client.getKey("guests"))?.json<string[]>() ?? [];
          await sleep(100); // validates the guest
          const value = JSON.stringify([...guests, guest]);
          if (!isFixed) await client.put("guests", value);
          else if (!(await client.txn().when(held).do(op.put("guests", value)).commit()).succeeded) return;
          confirmed.push(guest);
        });
      for (;;) {
        await think();
        await invite(crypto.randomUUID()).catch(ignoreOutage);
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(10_000);
  const expected = [...confirmed];
  const guests = (await list(sim.client(), "guests")).flatMap((kv) => kv.json<string[]>());
  check(
    expected.every((guest) => guests.includes(guest)),
    "a confirmed guest is missing from the list",
  );
}
