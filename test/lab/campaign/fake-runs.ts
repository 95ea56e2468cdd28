// Fake simulation runs that finish instantly, and that vary by seed in every field that a report aggregates.
import { Prng } from "../../../src/base/index.ts";
import type { Job, Task, TaskReport } from "../../../src/lab/campaign/job.ts";

/** The result of a task. Half of all runs fail, and all times have fractions. */
export function fakeRun(job: Job, { seed, config }: Task): TaskReport {
  const prng = new Prng(`${seed}/${config}`);
  const upTo = (to: number) => prng.integer({ from: 0, to });
  const passed = prng.chance(0.5);
  const name = job.kind === "course" ? job.configs[config]?.config.name : undefined;
  const values = { messages: upTo(5), "hop median ms": prng.float() };
  return {
    ...(!passed && { failure: { oracle: "ghost", rule: "R0", detail: `${upTo(999)}`, at: prng.float() } }),
    virtualMs: prng.float() * 40_000,
    safetyMs: prng.float() * 20_000,
    events: upTo(9_999),
    operations: upTo(300),
    ...(prng.chance(0.5) && { answered: upTo(300) }),
    coverage: { "elections won": upTo(9) },
    traceHash: `${upTo(999_999)}`,
    ...(passed && { recovery: { probeAfterMs: prng.float() * 900, convergedAfterMs: prng.float() * 900 } }),
    ...(name !== undefined && { sample: { config: name, seed, passed, values, tiers: { messages: "full" } } }),
  };
}
