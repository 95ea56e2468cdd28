// `client.once` with the real node-cron and croner, as the manual shows them: three replicas, and one run per period.
import assert from "node:assert/strict";
import { Cron } from "croner";
import cron from "node-cron";
import type { Client } from "../../../src/client/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { APPS, testUnderRandomFaults, until } from "./runs.ts";

const PATTERN = "*/5 * * * * *";
const PERIOD_MS = 5000;
const FEW = { seeds: 6 };

export function schedulerSimulations(): void {
  testUnderRandomFaults(
    "node-cron with once runs a job once per period across replicas",
    (sim) => {
      cron.getTasks().clear(); // a variable of its module, which outlives a seed
      return expectOneRunPerPeriod(sim, (client, job) => {
        const runCoordinator = { shouldRun: async (key: string) => (await client.once(`cron/${key}`, () => {})).ran };
        const options = { name: "report", distributed: true, runCoordinator, suppressMissedWarning: true };
        cron.schedule(PATTERN, ({ date }) => job(Math.round(date.getTime() / PERIOD_MS)), options);
      });
    },
    FEW,
  );

  testUnderRandomFaults(
    "croner with once runs a job once per period across replicas",
    (sim) =>
      expectOneRunPerPeriod(sim, (client, job) => {
        new Cron(PATTERN, async () => {
          const period = Math.round(Date.now() / PERIOD_MS);
          await client.once(`report/${period}`, () => job(period));
        });
      }),
    FEW,
  );
}

async function expectOneRunPerPeriod(
  sim: Simulation,
  schedule: (client: Client, job: (period: number) => void) => void,
): Promise<void> {
  const periods: number[] = [];
  for (const name of APPS) sim.app(name, ({ client }) => schedule(client, (period) => void periods.push(period)));
  await sim.chaos(20_000);
  // No period is left out once the faults are over.
  const next = Math.ceil(Date.now() / PERIOD_MS) + 1;
  await until(sim, () => periods.includes(next) && periods.includes(next + 1));
  assert.deepEqual(periods, [...new Set(periods)], "a period ran twice");
}
