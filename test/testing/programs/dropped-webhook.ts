// A webhook is marked as seen before its handler runs. After a crash, the redelivery is acknowledged as a duplicate.
// Source: https://github.com/AI-Shipping-Labs/website/issues/285
import type { Simulation } from "../../../src/testing/index.ts";
import { check, list, retry, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const pending = Array.from({ length: 200 }, (_, n) => `payment${n}`);
  const delivered = new Map<string, string | undefined>();
  const acknowledged = new Set<string>();
  const provider = sim.service("provider", {
    /** Redelivers a worker's event until it is acknowledged. */
    next(worker: string) {
      const last = delivered.get(worker);
      if (last === undefined || acknowledged.has(last)) delivered.set(worker, pending.shift());
      return delivered.get(worker);
    },
    acknowledge: (event: string) => void acknowledged.add(event),
  });
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      for (;;) {
        await think();
        const event = await retry(() => provider.next(name));
        if (event === undefined) return;
        const activate = () => retry(() => client.put(`subscriptions/${event}`, event));
        await retry(() => client.once(`seen/${event}`, activate, { ifInterrupted: isFixed ? "rerun" : "skip" }));
        await retry(() => provider.acknowledge(event));
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(10_000);
  const expected = [...acknowledged];
  const active = (await list(sim.client(), "subscriptions/")).map((kv) => kv.text);
  for (const event of expected) check(active.includes(event), `${event} was acknowledged, but never handled`);
}
