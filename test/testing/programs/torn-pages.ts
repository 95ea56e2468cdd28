// A backup reads each page at the current revision. A transfer between two pages appears in only one of its accounts.
// Source: https://github.com/loft-sh/vcluster/pull/3423
import { op } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, retry, think } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const accounts = Array.from({ length: 10 }, (_, n) => op.put(`accounts/${n}`, "100"));
  await sim.client().txn({ do: accounts }).commit();
  const pick = () => `accounts/${Math.floor(Math.random() * accounts.length)}`;
  sim.app("teller", async ({ client }) => {
    const transfer = (from: string, to: string) =>
      client.transaction(async (tx) => {
        tx.put(from, String(Number(await tx.getText(from)) - 1));
        tx.put(to, String(Number(await tx.getText(to)) + 1));
      });
    for (;;) {
      await think();
      await transfer(pick(), pick()).catch(ignoreOutage);
    }
  });
  const totals: number[] = [];
  sim.app("backup", async ({ client }) => {
    const sumFrom = async (key: string, at: { revision?: number }): Promise<number> => {
      const { header, kvs, more } = await client.get(key, { rangeEnd: "accounts0", limit: 5, ...at });
      const sum = kvs.reduce((total, kv) => total + Number(kv.text), 0);
      if (!more) return sum;
      return (
        sum + (await sumFrom(`${kvs.at(-1)?.keyText}\0`, isFixed ? { revision: at.revision ?? header.revision } : {}))
      );
    };
    for (;;) {
      await think();
      totals.push(await retry(() => sumFrom("accounts/", {})));
    }
  });
  await sim.chaos(30_000);
  await sim.sleep(5000);
  for (const total of totals) check(total === 1000, `a backup's balances add up to ${total} instead of 1000`);
}
