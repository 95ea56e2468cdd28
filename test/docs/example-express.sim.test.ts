// Runs the stores of examples/express under the random faults of `keelson/testing`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { simulate } from "../../src/testing/index.ts";
import { seedRange } from "../support/seed-range.ts";
import { APPS, ignoreOutage, until } from "../testing/recipes/runs.ts";
import { hitCounter, promisedSessions } from "./express-app.mjs";

test("under random faults, no save or touch restores a destroyed session", () =>
  simulate(seedRange(10), async (sim) => {
    const destroyed: string[] = [];
    let [id, logins, saves] = ["", 0, 0];
    for (const name of APPS) {
      sim.app(name, async ({ client }) => {
        const store = promisedSessions(client);
        const request = async (method: "set" | "touch") => {
          const ownId = id;
          const data = await store.get(ownId);
          await sleep(400 * Math.random());
          if (data === undefined) return;
          await store[method](ownId, data);
          saves++;
        };
        for (;;) await Promise.all((["set", "set", "touch"] as const).map((one) => request(one).catch(ignoreOutage)));
      });
    }
    sim.app("login", async ({ client }) => {
      const store = promisedSessions(client);
      const visit = async (ownId: string) => {
        await store.set(ownId, { cookie: {}, user: "ada" });
        id = ownId;
        await sleep(1000);
        await store.destroy(ownId);
        destroyed.push(ownId);
      };
      for (;;) await visit(`${++logins}`).catch(ignoreOutage);
    });
    await sim.chaos(15_000);
    const count = destroyed.length;
    await until(sim, () => destroyed.length > count + 3 && saves > 10);
    const client = sim.client();
    for (const one of [...destroyed]) assert.ok(!(await client.getKey(`sessions/${one}`)), "a logout was undone");
  }));

test("under random faults, a rate limit counter that was overwritten expires again", (t) => {
  t.mock.method(console, "error", () => {});
  return simulate(seedRange(5), async (sim) => {
    const client = sim.client();
    await client.put("hits/ada", "1000");
    for (const name of APPS) {
      sim.app(name, async ({ client }) => {
        const store = hitCounter(client);
        for (; ; await sleep(1000)) {
          await Promise.resolve(store.increment("ada")).catch(ignoreOutage);
          if (name === "w1") await store.decrement("ada"); // must not reject
        }
      });
    }
    await sim.chaos(15_000);
    await sim.sleep(75_000);
    assert.ok(Number((await client.getKey("hits/ada"))?.text ?? 0) < 1000, "the window never ended");
  });
});
