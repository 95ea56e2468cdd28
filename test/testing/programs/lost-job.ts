// A worker takes a job off its queue, and then records it as active. A crash between the two loses it.
import { compare, op } from "../../../src/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { check, list, retry, think, WORKERS } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const admin = sim.client();
  const jobs = WORKERS.flatMap((name) => Array.from({ length: 40 }, (_, n) => `${name}/${n}`));
  await admin.txn({ do: jobs.map((job) => op.put(`queued/${job}`, job)) }).commit();
  let isOpen = true;
  for (const name of WORKERS) {
    sim.app(name, async ({ client }) => {
      const move = (job: string, from: string, to: string) =>
        client
          .txn()
          .when(compare.version(`${from}/${job}`, ">", 0))
          .do(op.delete(`${from}/${job}`), op.put(`${to}/${job}`, job))
          .commit();
      while (isOpen) {
        const job = (await retry(() => client.getKey(`queued/${name}/`, { prefix: true, limit: 1 })))?.text;
        if (job === undefined) return;
        if (isFixed) await retry(() => move(job, "queued", "active"));
        else {
          await retry(() => client.delete(`queued/${job}`));
          await retry(() => client.put(`active/${job}`, job));
        }
        await think(); // does the job
        await retry(() => move(job, "active", "done"));
      }
    });
  }
  await sim.chaos(30_000);
  isOpen = false;
  await sim.sleep(15_000);
  const known = new Set<string>();
  for (const state of ["queued/", "active/", "done/"]) for (const kv of await list(admin, state)) known.add(kv.text);
  const lost = jobs.find((job) => !known.has(job));
  check(lost === undefined, `job ${lost} is neither queued, active nor done`);
}
