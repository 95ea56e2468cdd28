// The shrinking stage that simplifies single decisions: round and small numbers, no disk damage, lost messages instead
// of late ones.
import type { Decision } from "../faults/decisions.ts";
import type { Search, ShrinkSteps } from "./search.ts";

/** Tries simpler forms of each decision, simplest first, until one of them still reproduces the failure. */
export function* simplifyDecisions(search: Search): ShrinkSteps<void> {
  yield* search.attemptDecisions(search.best.decisions.map(rounded));
  for (let at = 0; at < search.best.decisions.length; at++) {
    const decision = search.best.decisions[at];
    if (decision === undefined) continue;
    for (const simpler of simplerForms(decision)) {
      const decisions = search.best.decisions.map((each, index) => (index === at ? simpler : each));
      if (yield* search.attemptDecisions(decisions)) break;
    }
  }
}

/** Rounds all of a decision's times to whole ms. */
function rounded(decision: Decision): Decision {
  return withNumbers(decision, Math.round);
}

/** Applies `change` to each of a decision's times and durations. */
function withNumbers(decision: Decision, change: (ms: number) => number): Decision {
  const timed = "at" in decision ? { ...decision, at: change(decision.at) } : decision;
  if ("ms" in timed) return { ...timed, ms: change(timed.ms) };
  if ("downMs" in timed) return { ...timed, downMs: change(timed.downMs) };
  if (timed.type === "message") return { ...timed, arrivesAfter: timed.arrivesAfter.map(change) };
  return timed;
}

/** Returns simpler variants of a decision, simplest first. The decision itself is not included. */
function simplerForms(decision: Decision): readonly Decision[] {
  if (decision.type === "message") return simplerMessages(decision);
  const undamaged: Decision[] = [];
  if ("damage" in decision) {
    const { damage: _, ...rest } = decision;
    undamaged.push(rest);
  }
  if ("downMs" in decision) {
    return [...undamaged, ...simplerNumbers(decision.downMs).map((downMs) => ({ ...decision, downMs }))];
  }
  if ("ms" in decision) return simplerNumbers(decision.ms).map((ms) => ({ ...decision, ms }));
  if ("at" in decision) return simplerTimes(decision.at).map((at) => ({ ...decision, at }));
  return undamaged;
}

function simplerMessages(decision: Extract<Decision, { type: "message" }>): readonly Decision[] {
  const { arrivesAfter } = decision;
  if (arrivesAfter.length === 0) return [];
  const [first = 0] = arrivesAfter;
  const singles = arrivesAfter.length > 1 ? arrivesAfter.map((each) => [each]) : [];
  const numbers = simplerNumbers(first).map((ms) => [ms, ...arrivesAfter.slice(1)]);
  return [[], ...singles, ...numbers].map((arrivals) => ({ ...decision, arrivesAfter: arrivals }));
}

/** Returns the powers of ten below `value`, and then `value` rounded to one significant digit. */
function simplerNumbers(value: number): readonly number[] {
  const magnitude = 10 ** Math.max(0, Math.floor(Math.log10(Math.max(1, value))));
  const candidates = [1, 10, 100, 1000, 10_000].filter((each) => each < value);
  const oneDigit = [Math.floor(value / magnitude), Math.ceil(value / magnitude)].map((digit) => digit * magnitude);
  return [...new Set([...candidates, ...oneDigit])].filter((each) => each !== value && each > 0);
}

/** The nearest round times. */
function simplerTimes(at: number): readonly number[] {
  const near = [1000, 100, 10].map((unit) => Math.round(at / unit) * unit);
  return [...new Set(near)].filter((each) => each !== at && each > 0);
}
