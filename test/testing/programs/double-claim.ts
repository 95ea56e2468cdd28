// A booking treats an indeterminate claim as a failure, and tries the next seat. If the claim is applied, it owns two seats.
// Source: https://github.com/s4/s4/issues/8
import { compare, op } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, list, repeated, retry, sleep, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const claim = async (seat: string, booking: string) => {
        const create = () =>
          client
            .txn()
            .when(compare.version(seat, "=", 0))
            .do(op.put(seat, booking))
            .commit();
        if (!isFixed) return (await create().catch(ignoreOutage))?.succeeded === true;
        // After any response the key exists, so a late attempt has no effect.
        return (await retry(create)).succeeded || (await retry(() => client.getKey(seat)))?.text === booking;
      };
      for (;;) {
        await think();
        const booking = crypto.randomUUID();
        let { count: seat } = await retry(() => client.get("seats/", { prefix: true, countOnly: true }));
        while (!(await claim(`seats/${seat}`, booking))) {
          seat++;
          await sleep(100);
        }
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(10_000);
  const bookings = (await list(sim.client(), "seats/")).map((kv) => kv.text);
  check(repeated(bookings) === undefined, "a booking owns two seats");
}
