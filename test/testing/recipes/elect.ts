// Tests `client.elect` in virtual time. Apps record their leadership in the test's variables, which faults don't
// affect.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { op, type Turn } from "../../../src/client/index.ts";
import { APPS, breakQuorum, ignoreOutage, reporting, testInVirtualTime, testUnderRandomFaults, until } from "./runs.ts";

export function electSimulations(): void {
  testUnderRandomFaults("a deposed leader's signal is aborted, and `held` stops its writes", async (sim) => {
    let [newest, writes] = [0, 0];
    for (const name of APPS) {
      sim.app(name, async ({ client }) => {
        let isRunning = false;
        const duty = async ({ signal, revision, held }: Turn): Promise<void> => {
          assert.ok(!isRunning, "one elect call runs two callbacks concurrently");
          assert.ok(revision > newest, "a fencing token didn't grow");
          [isRunning, newest] = [true, revision];
          for (let step = 0; step < 4; step++) {
            await sleep(1000);
            const isDeposed = newest !== revision;
            assert.ok(signal.aborted || !isDeposed, "a deposed leader's signal isn't aborted");
            if (signal.aborted && Math.random() < 0.5) break; // or it ignores the signal for a while
            const write = await client.txn().when(held).do(op.put("k", name)).commit().catch(ignoreOutage);
            if (write?.succeeded !== true) continue;
            assert.ok(!isDeposed, "a deposed leader has written");
            writes++;
          }
          isRunning = false;
          signal.throwIfAborted();
        };
        // A call that rejects fails the seed.
        for (;;) await client.elect("name", reporting(duty), { ttlSeconds: 3 });
      });
    }
    await sim.chaos(20_000);
    const before = writes;
    await until(sim, () => writes > before);
  });

  testInVirtualTime("a leader and a candidate wait through an outage beyond their TTL and timeouts", async (sim) => {
    const client = sim.client();
    let turns = 0;
    const duty = async ({ signal }: Turn): Promise<number> => {
      if (++turns > 1) return turns;
      breakQuorum(sim, 40_000);
      return await sleep(100_000, 0, { signal });
    };
    const results = await Promise.all([client.elect("name", duty), client.elect("name", duty)]);
    assert.deepEqual(results.sort(), [2, 3]);
  });

  testInVirtualTime("a cancelled callback that ignores its signal keeps the lock beyond the TTL", async (sim) => {
    const client = sim.client();
    const cancel = new AbortController();
    const log: string[] = [];
    const stubborn = async (): Promise<void> => {
      cancel.abort(new Error("enough"));
      await sleep(40_000);
      log.push("the first duty ends");
    };
    const rejected = assert.rejects(client.elect("name", stubborn, { signal: cancel.signal }), /enough/);
    await until(sim, () => cancel.signal.aborted);
    await sim.client().elect("name", () => log.push("the second begins"));
    await rejected;
    assert.deepEqual(log, ["the first duty ends", "the second begins"]);
  });
}
