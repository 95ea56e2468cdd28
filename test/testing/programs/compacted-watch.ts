// After a compaction, the router watches again from now, and doesn't read the keys again.
import { CompactedError } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, list, retry, think } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const tables = new Map<string, Set<string>>();
  for (const name of ["router1", "router2"]) {
    sim.app(name, async ({ client }) => {
      const read = async () => {
        const { header, kvs } = await retry(() => client.get("routes/", { prefix: true }));
        tables.set(name, new Set(kvs.map((kv) => kv.keyText)));
        return header.revision + 1;
      };
      for (let startRevision: number | undefined = await read(); ;) {
        try {
          for await (const { events } of client.watch("routes/", { prefix: true, startRevision })) {
            for (const { kv } of events) tables.get(name)?.add(kv.keyText);
          }
        } catch (error) {
          startRevision = error instanceof CompactedError && !isFixed ? undefined : await read();
        }
      }
    });
  }
  const admin = sim.client();
  let isOpen = true;
  const chaos = sim.chaos(30_000).then(() => (isOpen = false));
  for (let n = 0; isOpen; n++) {
    await admin.put(`routes/${n}`, "up").catch(ignoreOutage);
    await think();
  }
  await chaos;
  await sim.sleep(15_000);
  const { length } = await list(admin, "routes/");
  for (const [name, table] of tables) check(table.size === length, `${name} lacks a route`);
}
