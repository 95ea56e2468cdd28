// Deposits are retried after any error, even an indeterminate one, so a deposit may be booked twice.
import type { Simulation } from "../../../src/testing/index.ts";
import { check, list, repeated, retry, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      for (;;) {
        await think();
        const id = crypto.randomUUID();
        await retry(() =>
          client.update(`ledger/${name}`, (kv) => {
            const entries: string[] = JSON.parse(kv?.text ?? "[]");
            return isFixed && entries.includes(id) ? undefined : JSON.stringify([...entries, id]);
          }),
        );
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(10_000);
  const entries = (await list(sim.client(), "ledger/")).flatMap((kv) => JSON.parse(kv.text));
  check(repeated(entries) === undefined, "a deposit was booked twice");
}
