// A cron job under `tryLock`. The lock prevents two runs at once, but not two in a row: a replica whose timer is late finds it free again.
//
//   node cron.ts             finds the bug
//   node cron.ts corrected   passes
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, RpcError } from "keelson";
import { type Simulation, simulate } from "keelson/testing";

const PERIOD_MS = 5000;

type Job = (period: number) => Promise<void>;

export async function mistaken(client: Client, period: number, job: Job): Promise<void> {
  await using lock = await client.tryLock("report", { ttlSeconds: 5 });
  if (lock !== undefined) await job(period);
}

/** At most once: the replica that creates the period's key runs the job. If it crashes first, that period has no report. */
export async function corrected(client: Client, period: number, job: Job): Promise<void> {
  await client.once(`report/${period}`, () => job(period));
}

/** Calls `tick` at the start of each period, by this replica's clock. A tick that fails in an outage is skipped. */
async function schedule(tick: Job): Promise<never> {
  for (;;) {
    const period = Math.floor(Date.now() / PERIOD_MS) + 1;
    await sleep(period * PERIOD_MS - Date.now());
    try {
      await tick(period);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
    }
  }
}

export async function scenario(sim: Simulation, runOnce: typeof corrected): Promise<void> {
  const sent: number[] = [];
  const mail = sim.service("mail", { send: (period: number) => sent.push(period) });
  const sendReport: Job = async (period) => {
    await sleep(1000); // renders the report
    await mail.send(period);
  };
  for (const name of ["w1", "w2", "w3"]) {
    sim.app(name, ({ client }) => schedule((period) => runOnce(client, period, sendReport)));
  }
  await sim.chaos(30_000);

  // Wait for reports to resume after the faults. If they don't, the seed fails at its time limit.
  const count = sent.length;
  while (sent.length === count) await sim.sleep(100);
  assert.ok(new Set(sent).size === sent.length, "a report was sent twice");
}

if (import.meta.main) {
  const program = process.argv[2] === "corrected" ? corrected : mistaken;
  await simulate({ limitMs: 90_000 }, (sim) => scenario(sim, program));
}
