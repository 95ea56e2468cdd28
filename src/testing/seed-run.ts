// Runs a seed for the first time. If a fault breaks the test body itself, the seed runs again without that fault.
import { warnOnce } from "../client/internal/index.ts";
import { isSameFailure } from "../lab/engine/index.ts";
import { RealWorkError } from "./guards/real-work.ts";
import { type Observers, type Outcome, type Plan, runProgram, type Test } from "./program-run.ts";
import { realWorkReport } from "./report.ts";

/** Runs a plan once. Throws if the run did unsimulated work, because it could then be neither replayed nor shrunk. */
export async function runOnce(test: Test, plan: Plan, observers?: Observers): Promise<Outcome> {
  const outcome = await runProgram(test, plan, observers);
  const error = outcome.failure?.error;
  if (error instanceof RealWorkError) throw realWorkReport(plan.seed, error);
  return outcome;
}

/** Runs a plan. Faults should affect only apps, so if one affects the test body, reruns the seed without that kind. */
export async function runWithFallbacks(test: Test, plan: Plan, observers: Observers): Promise<Outcome> {
  const outcome = await runOnce(test, plan, observers);
  if (outcome.lacksHistory) {
    warnOnce(
      "keelson/testing: the test body reads key history",
      () => ", so seeds that compacted it ran again without that fault",
    );
    return await runWithFallbacks(test, { ...plan, withoutCompaction: true }, observers);
  }
  if (!(await failsByOverrun(test, outcome))) return outcome;
  const withoutOverrun = await runWithFallbacks(test, { ...plan, overrun: "never" }, observers);
  if (withoutOverrun.failure === undefined)
    warnOnce(
      "keelson/testing: the test fails if sim.chaos runs longer than requested",
      () => ", so outages that outlast its longest TTL weren't tested; raise the duration to twice that TTL",
    );
  return withoutOverrun;
}

/** Whether a test depends on the duration of `chaos`, so that a longer duration fails it even without faults. */
async function failsByOverrun(test: Test, outcome: Outcome): Promise<boolean> {
  const { failure, hasOverrun, plan } = outcome;
  if (failure === undefined || !hasOverrun) return false;
  const aimed = new Map([...outcome.aimed].filter(([, { mayOverrun }]) => mayOverrun));
  return isSameFailure(outcome, await runOnce(test, { ...plan, aimed, withoutTimedFaults: true, overrun: "idle" }));
}
