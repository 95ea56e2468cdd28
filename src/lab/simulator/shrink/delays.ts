// The shrinking stage that replaces many individual message delays with one default delay.
import type { Decision } from "../faults/decisions.ts";
import type { Scenario } from "../scenario.ts";
import type { Search, ShrinkSteps } from "./search.ts";

/** Below this many message decisions, removing them one by one is just as fast. */
const DELAYS_MIN = 30;

/** Delays up to these multiples of the default are replaced by it, the largest multiple first. */
const DELAY_MULTIPLES = [Number.POSITIVE_INFINITY, 64, 16, 4, 2];

/** The quantiles of the delays that are tried as the default. */
const QUANTILES = [0.5, 0.25, 0.75, 0.1];

/** Replaces the individual delays by one default, except for the slowest messages. */
export function* unifyDelays(search: Search): ShrinkSteps<void> {
  const delays = search.best.decisions.flatMap(delaysOf).sort((one, other) => one - other);
  if (delays.length < DELAYS_MIN) return;
  for (const range of DELAY_MULTIPLES) {
    for (const share of QUANTILES) {
      const delayMs = Math.max(1, Math.round(delays[Math.floor(share * delays.length)] ?? 0));
      const candidate = withDefaultDelay(search.best, delayMs, range * delayMs);
      if (candidate.decisions.length < search.best.decisions.length && (yield* search.attemptWithOtherSeeds(candidate)))
        return;
    }
  }
}

function withDefaultDelay(
  { settings, decisions, ...rest }: Scenario,
  delayMs: number,
  replacedMaxMs: number,
): Scenario {
  return {
    ...rest,
    settings: { ...settings, network: { ...settings.network, delayMs } },
    decisions: decisions.filter((decision) => delaysOf(decision).every((ms) => ms > replacedMaxMs)),
  };
}

/** The delay of a message that arrives once. */
function delaysOf(decision: Decision): readonly number[] {
  const [first, second] = decision.type === "message" ? decision.arrivesAfter : [];
  return first === undefined || second !== undefined ? [] : [first];
}
