// A failed call of the payment provider is retried with a new idempotency key. It may have been only the response that was lost.
import type { Simulation } from "../../../src/testing/index.ts";
import { check, repeated, retry, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const charges = new Map<string, string>();
  const payments = sim.service(
    "payments",
    { charge: (order: string, key: string) => void charges.set(key, order) },
    { unreliable: true },
  );
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      for (;;) {
        await think();
        const order = crypto.randomUUID();
        await retry(() => payments.charge(order, isFixed ? order : crypto.randomUUID()));
        await retry(() => client.put(`orders/${order}`, "paid"));
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(10_000);
  check(repeated([...charges.values()]) === undefined, "an order was charged twice");
}
