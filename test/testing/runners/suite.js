// A user's tests of keelson/testing, the same under each runner. test/package.e2e.test.ts runs them with the installed package.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { Client, RpcError } from "keelson";
import { simulate } from "keelson/testing";

/** Registers the tests. The first writes the hash of a seed to the file `runner`.hash. */
export function defineTests({ runner, test, useFakeTimers, useRealTimers }) {
  let hash;

  test("simulate reports the hash of a seed", async () => {
    hash = await hashOfSeed();
    writeFileSync(`${runner}.hash`, hash);
  });

  test("the test runner's fake timers don't change the hash of a seed", async () => {
    useFakeTimers();
    assert.deepEqual(await hashOfSeed().finally(useRealTimers), hash);
  });

  test("an unhandled rejection fails its seed, and doesn't reach the runner", async () => {
    const error = await simulate({ seeds: 1 }, (sim) => {
      sim.app("a", () => void Promise.reject(new Error("planted")));
      return sim.sleep(100);
    }).catch((error) => error);
    assert.match(error.message, /^seed 1 fails.*planted.*KEELSON_SEED=1 /s);
  });

  test("simulated code uses the classes exported by keelson, and can log", () =>
    simulate({ seeds: 1 }, async (sim) => {
      const client = sim.client();
      assert.ok(client instanceof Client);
      await assert.rejects(client.put("", "no key"), RpcError);
      console.log("a line from simulated code");
    }));

  test("a waiter acquires a lock after its member has crashed", () =>
    simulate({ seeds: 1, limitMs: 20_000 }, async (sim) => {
      const lock = await sim.client().lock("lock");
      const waiter = sim.client().lock("lock");
      await sim.sleep(100);
      for (const target of sim.members) sim.inflict({ kind: "crash", target, ms: 100 });
      await sim.sleep(5000);
      await lock.release();
      await waiter;
    }));

  test("real I/O is reported with its source line", async () => {
    const error = await simulate({ seeds: 1 }, () => writeFile("scratch", "")).catch((error) => error);
    const line = /used the real file system at .*suite\.js:(\d+)/.exec(error.message)?.[1];
    assert.match(readFileSync("suite.js", "utf8").split("\n")[line - 1] ?? error.message, /writeFile\("scratch/);
  });

  test("each start of an entry file gets fresh modules, and its libraries use virtual time", () =>
    simulate({ seeds: 2 }, async (sim) => {
      for (const name of ["a", "b"]) sim.app(name, "app.js");
      const ask = async (name) => (await (await fetch(`http://${name}:3000/`)).json()).count;
      await sim.sleep(1500);
      assert.deepEqual([await ask("a"), await ask("a"), await ask("b")], [1, 2, 1]);
      sim.inflict({ kind: "crash", target: "a", ms: 100 });
      await sim.sleep(1000);
      assert.equal(await ask("a"), 1);
      assert.equal((await sim.client().get("orders/", { prefix: true })).count, 4);
      assert.match((await sim.client().getKey("tick")).text, /^2030-/);
    }));

  test("simulate restores the globals that it replaced", async () => {
    const globals = () => [setTimeout, setImmediate, Date, Date.now, Math.random, performance.now, crypto.randomUUID];
    const before = globals();
    await simulate({ seeds: 1 }, () => undefined);
    assert.deepEqual(globals(), before);
  });
}

/** The hash of a seed in which two apps use time and randomness under faults. It covers the lines that they send to the log. */
async function hashOfSeed() {
  let hash;
  await simulate({ firstSeed: 7, seeds: 1, onSeed: (passed) => (hash = passed.hash) }, async (sim) => {
    const seen = [];
    const log = sim.service("log", { add: (line) => void seen.push(line) });
    for (const name of ["a", "b"]) {
      sim.app(name, async ({ client }) => {
        for (;;) {
          const outcome = await writeUnderLock(client).catch((error) => error.message);
          await log.add(`${name} ${new Date().toISOString()} ${performance.now()} ${outcome}`);
          await new Promise((resolve) => setTimeout(resolve, Math.random() * 1000));
        }
      });
    }
    await sim.chaos(10_000);
    // With some seeds, no lock is acquired during the faults. The run's time limit ends this wait if none ever is.
    while (!seen.some((line) => line.includes(" lock/"))) await sim.sleep(100);
  });
  return hash;
}

async function writeUnderLock(client) {
  const lock = await client.lock("lock", { ttlSeconds: 3 });
  const id = crypto.randomUUID();
  const { header } = await client.put("id", id).finally(() => lock.release());
  return `${lock.key} ${id} ${header.revision}`;
}
