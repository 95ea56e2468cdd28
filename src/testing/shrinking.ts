// Shrinks a failing seed by searching for a run with the same failure and fewer faults.
import { isSameFailure, shrinkFaults } from "../lab/engine/index.ts";
import type { Outcome, Plan } from "./program-run.ts";

type Run = (plan: Plan) => Promise<Outcome>;

/** How many timing variations to try without faults, and with each single kind of fault. */
const VARIATIONS = { faultFree: 6, perKind: 2 };
/** The event budget for all shrinking runs. A real-time limit would make the result nondeterministic. */
const EVENTS_MAX = 4_000_000;

/**
 * Returns the simplest failing run found. Every fault shifts the timing of later events, so an ordinary race can appear
 * to need whichever fault happened to trigger it. This therefore first tries other timings without faults. It then
 * removes faults and, if several remain, tries runs with a single kind of fault.
 */
export async function shrink(failed: Outcome, runWithoutBudget: Run): Promise<Outcome> {
  if (faultCountOf(failed) === 0) return failed;
  let eventsLeft = EVENTS_MAX;
  const run: Run = async (plan) => {
    if (eventsLeft <= 0) return { ...failed, failure: undefined };
    const outcome = await runWithoutBudget(plan);
    eventsLeft -= outcome.events;
    return outcome;
  };
  const untimed = { ...failed.plan, withoutTimedFaults: true };
  for (let variation = 0; variation < VARIATIONS.faultFree; variation++) {
    const outcome = await run({ ...untimed, variation, aimed: new Map() });
    if (isSameFailure(outcome, failed)) return outcome;
  }
  const best = await leaveOutFaults(failed, run);
  if (faultCountOf(best) <= 1) return best;
  const kinds = new Set([...Array.from(best.aimed.values(), ({ effect }) => effect.kind), "outage" as const]);
  const plan = { ...untimed, ...(!failed.hasOverrun && { overrun: "never" as const }) };
  for (let variation = 0; variation < VARIATIONS.perKind; variation++) {
    for (const onlyKind of kinds) {
      const outcome = await run({ ...plan, variation, onlyKind });
      if (!isSameFailure(outcome, failed) || outcome.lacksHistory) continue;
      const other = await leaveOutFaults(outcome, run);
      if (faultCountOf(other) < faultCountOf(best)) return other;
    }
  }
  return best;
}

export function faultCountOf({ faults, aimed }: Outcome): number {
  return faults.length + aimed.size;
}

async function leaveOutFaults(failed: Outcome, run: Run): Promise<Outcome> {
  // Number the aimed faults first, followed by the engine's timed faults.
  const aimed = [...failed.aimed];
  const numbered = (outcome: Outcome) => ({
    outcome,
    failure: outcome.failure,
    faultsScheduled: aimed.length + outcome.faultsScheduled,
    faults: [
      ...aimed.flatMap(([identity], number) => (outcome.aimed.has(identity) ? { number } : [])),
      ...outcome.faults.map(({ number }) => ({ number: aimed.length + number })),
    ],
  });
  const planWithout = (skipped: ReadonlySet<number>): Plan => ({
    ...failed.plan,
    aimed: new Map(aimed.filter((_, number) => !skipped.has(number))),
    skippedFaults: new Set(Array.from(skipped, (number) => number - aimed.length)),
  });
  return (await shrinkFaults(numbered(failed), async (skipped) => numbered(await run(planWithout(skipped))))).outcome;
}
