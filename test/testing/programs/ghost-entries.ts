// After a failed watch, a gateway merges a new listing into its cache. Tokens that were deleted in between stay valid.
// Source: https://github.com/tikv/pd/pull/11033
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, list, retry, think } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const caches = new Map<string, Set<string>>();
  for (const name of ["gateway1", "gateway2"]) {
    sim.app(name, async ({ client }) => {
      const tokens = new Set<string>();
      caches.set(name, tokens);
      await retry(async () => {
        const { header, kvs } = await client.get("tokens/", { prefix: true });
        if (isFixed) tokens.clear();
        for (const kv of kvs) tokens.add(kv.keyText);
        for await (const { events } of client.watch("tokens/", { prefix: true, startRevision: header.revision + 1 })) {
          for (const { type, kv } of events) {
            if (type === "put") tokens.add(kv.keyText);
            else tokens.delete(kv.keyText);
          }
        }
      });
    });
  }
  const admin = sim.client();
  let isOpen = true;
  const chaos = sim.chaos(30_000).then(() => (isOpen = false));
  for (let n = 0; isOpen; n++) {
    await admin.put(`tokens/${n}`, "valid").catch(ignoreOutage);
    if (n >= 5) await admin.delete(`tokens/${n - 5}`).catch(ignoreOutage);
    await think();
  }
  await chaos;
  await sim.sleep(20_000);
  const valid = (await list(admin, "tokens/")).map((kv) => kv.keyText);
  for (const [name, tokens] of caches) {
    for (const token of tokens) check(valid.includes(token), `${name} still accepts ${token}`);
  }
}
