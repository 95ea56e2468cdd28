// The shrinking stage that replaces many individual message delays with one default delay.
import type { Decision } from "../faults/decisions.ts";
import type { Scenario } from "../scenario.ts";
import type { Search, ShrinkSteps } from "./search.ts";

/** Fewer message decisions than this are removed one by one as quickly. */
const MANY = 30;

/** Delays up to these multiples of the default are replaced by it, the largest multiple first. */
const RANGES = [Number.POSITIVE_INFINITY, 64, 16, 4, 2];

/** Which share of the messages is faster than the delay that is tried as the usual one. */
const SHARES = [0.5, 0.25, 0.75, 0.1];

/** Gives all messages but the slowest one usual delay instead of one each. */
export function* usualDelay(search: Search): ShrinkSteps<void> {
  const delays = search.best.decisions.flatMap(delaysOf).sort((one, other) => one - other);
  if (delays.length < MANY) return;
  for (const range of RANGES) {
    for (const share of SHARES) {
      const delayMs = Math.max(1, Math.round(delays[Math.floor(share * delays.length)] ?? 0));
      const candidate = withUsualDelay(search.best, delayMs, range * delayMs);
      if (candidate.decisions.length < search.best.decisions.length && (yield* search.attemptLike(candidate))) return;
    }
  }
}

function withUsualDelay({ settings, decisions, ...rest }: Scenario, delayMs: number, usualMaxMs: number): Scenario {
  return {
    ...rest,
    settings: { ...settings, network: { ...settings.network, delayMs } },
    decisions: decisions.filter((decision) => delaysOf(decision).every((ms) => ms > usualMaxMs)),
  };
}

/** The delay of a message that arrives once. */
function delaysOf(decision: Decision): readonly number[] {
  const [first, second] = decision.type === "message" ? decision.arrivesAfter : [];
  return first === undefined || second !== undefined ? [] : [first];
}
