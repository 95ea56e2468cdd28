// Checks `transaction`, `update` and `once` through the invariants of the workloads that use them.
import type { RunEvidence } from "../evidence.ts";
import { ACCOUNT_PREFIX, COUNTER_KEY } from "../users.ts";
import { secondsText } from "./calls.ts";
import { valuesAfter } from "./events.ts";

/** Each write of the counter adds one, and each revision leaves the sum of the accounts at zero. */
export function lostUpdates({ log }: RunEvidence): readonly string[] {
  const found: string[] = [];
  const balances = new Map<string, number>();
  let count = 0;
  for (const [at, { key, value, revision }] of log.entries()) {
    if (key === COUNTER_KEY) {
      if (Number(value) !== count + 1) found.push(`an increment of ${count} gave ${value} at revision ${revision}`);
      count = Number(value);
    } else if (key.startsWith(ACCOUNT_PREFIX)) {
      const sum = sumOf([...balances.set(key, Number(value)).values()]);
      const isLast = log[at + 1]?.revision !== revision;
      if (isLast && sum !== 0) found.push(`the accounts add up to ${sum} at revision ${revision}, not to 0`);
    }
  }
  return found;
}

export function inconsistentSums({ audits }: RunEvidence): readonly string[] {
  return audits
    .filter(({ balances }) => sumOf(balances) !== 0)
    .map(
      ({ reader, balances, at }) =>
        `${reader} read the balances ${balances.join(", ")} at ${secondsText(at)}, whose sum never existed`,
    );
}

/**
 * Checks that each job runs exactly once. After an interruption, a "rerun" job may run twice, and a "skip" job may be
 * recorded without having run.
 */
export function wrongJobRuns({ jobs, log }: RunEvidence): readonly string[] {
  const stored = valuesAfter(log);
  return [...Map.groupBy(jobs, ({ key }) => key)].flatMap(([key, calls]) => {
    const runs = sumOf(calls.map((call) => call.runs));
    const isUndisturbed = calls.every((call) => call.isUndisturbed);
    if (runs > 1 && (isUndisturbed || calls[0]?.mode === "skip")) return [`the job ${key} ran ${runs} times`];
    if (stored.has(key)) return runs === 0 && isUndisturbed ? [`the job ${key} is recorded, but never ran`] : [];
    return calls.some(({ mustBeRecorded }) => mustBeRecorded)
      ? [`the job ${key} has finished, but isn't recorded`]
      : [];
  });
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}
