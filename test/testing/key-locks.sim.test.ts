// Hand-made locks: an application creates a key with a TTL if the key is absent.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Client, compare, op } from "../../src/index.ts";
import { type Simulation, simulate } from "../../src/testing/index.ts";
import { check, ignoreOutage, sleep, think, WORKERS } from "./programs/common.ts";
import { failingSeeds } from "./programs.ts";

type Acquire = (client: Client, token: string) => Promise<boolean>;

const DEFAULT_SEEDS = 20;

function byUpdate(ttlSeconds: number): Acquire {
  return async (client, token) =>
    (await client.update("lock", (kv) => (kv ? undefined : token), { ttlSeconds }))?.text === token;
}

const ACQUISITIONS: Record<string, Acquire> = {
  update: byUpdate(5),
  "a TTL that is longer than chaos": byUpdate(60),
  transaction: (client, token) =>
    client.transaction(async (tx) => {
      if (await tx.get("lock")) return false;
      tx.put("lock", token, { ttlSeconds: 10 });
      return true;
    }),
  "txn and a lease": async (client, token) => {
    const put = op.put("lock", token, { lease: await client.grantLease(5) });
    return (
      await client
        .txn()
        .when(compare.version("lock", "=", 0))
        .do(put)
        .commit()
    ).succeeded;
  },
  increment: async (client) => (await client.increment("lock", { ttlSeconds: 5 })) === 1,
};

async function contend(sim: Simulation, acquire: Acquire, work: (client: Client, token: string) => Promise<void>) {
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      for (;;) {
        await think();
        const token = crypto.randomUUID();
        if (await acquire(client, token).catch(ignoreOutage)) await work(client, token).catch(ignoreOutage);
      }
    });
  }
  await sim.chaos(30_000);
  await sim.sleep(2000);
}

/** Unless its write is fenced, a holder whose lock has expired issues a number for the second time. */
function issueNumbers(sim: Simulation, acquire: Acquire, isFenced: boolean): Promise<void> {
  const issued = new Set<number>();
  return contend(sim, acquire, async (client, token) => {
    const next = Number((await client.getKey("number"))?.text ?? 0) + 1;
    const fence = isFenced ? [compare.value("lock", "=", token)] : [];
    const txn = client
      .txn()
      .when(...fence)
      .do(op.put("number", String(next)), op.delete("lock"));
    if (!(await txn.commit()).succeeded) return;
    check(!issued.has(next), `${next} was issued twice`);
    issued.add(next);
  });
}

async function assertFound(scenario: (sim: Simulation) => Promise<void>, seeds = DEFAULT_SEEDS): Promise<void> {
  const { done } = await failingSeeds({ name: "hand-made lock", scenario }, seeds).next();
  assert.ok(!done, "no seed finds the bug");
}

for (const [name, acquire] of Object.entries(ACQUISITIONS))
  test(`the default seeds find an unfenced write under a lock made with ${name}`, () =>
    assertFound((sim) => issueNumbers(sim, acquire, false)));

// About one seed in twenty finds this bug, so the default number often misses it.
test("150 seeds find a release that checks the owner and deletes in separate calls", () =>
  assertFound(
    (sim) =>
      contend(sim, byUpdate(10), async (client, token) => {
        await sleep(300);
        if ((await client.getKey("lock"))?.text !== token) return;
        const [deleted] = (await client.delete("lock", { prevKv: true })).prevKvs;
        check(deleted === undefined || deleted.text === token, "the lock of another holder was released");
      }),
    150,
  ));

test("a fenced write under a hand-made lock passes the simulation", () =>
  simulate({ seeds: 3 }, (sim) => issueNumbers(sim, byUpdate(5), true)));

test("sim.chaos is not extended to expire a deduplication marker that is never deleted", () =>
  simulate({ seeds: 3 }, async (sim) => {
    let runs = 0;
    await contend(sim, byUpdate(60), async () => check(++runs === 1, "the job ran twice"));
  }));
