// Checks the responses and errors of key-value calls against the store's history, and against each other.

import { inspect, isDeepStrictEqual } from "node:util";
import type { TransactionInput, TransactionOutput } from "../../checker/index.ts";
import { checkHistory, type Operation, transactionsModel } from "../../checker/index.ts";
import type { RecordedCall, RunEvidence } from "../evidence.ts";
import { revisionsByValue } from "./events.ts";

export function appliedTwice({ calls, log }: RunEvidence): readonly string[] {
  return [...revisionsByValue(log)].flatMap(([uniqueValue, revisions]) => {
    const call = calls.get(uniqueValue);
    return call && revisions.length > 1 ? [`${callText(call)} was applied at revisions ${revisions.join(", ")}`] : [];
  });
}

/** Writes that were applied although their error, or their failed comparison, said otherwise. */
export function appliedThoughRefused({ calls, log }: RunEvidence): readonly string[] {
  return [...revisionsByValue(log)].flatMap(([uniqueValue, [revision]]) => {
    const call = calls.get(uniqueValue);
    if (call?.outcome === undefined || (call.outcome.type === "answered" && isWrite(call))) return [];
    const answer = call.outcome.type === "refused" ? `"${call.outcome.message}"` : "a failed comparison";
    return [`${callText(call)} ended with ${answer}, but was applied at revision ${revision}`];
  });
}

export function lostWrites({ calls, log }: RunEvidence): readonly string[] {
  const revisions = revisionsByValue(log);
  return [...calls.values()].filter(isWrite).flatMap((call) => {
    if (call.outcome?.type !== "answered") return [];
    const [applied] = revisions.get(call.uniqueValue) ?? [];
    if (applied === undefined) return [`${callText(call)} was acknowledged, but isn't in the history`];
    const { revision = applied } = call.outcome;
    return revision === applied ? [] : [`${callText(call)} reported revision ${revision}, but committed at ${applied}`];
  });
}

export function failedExpectations({ expectations }: RunEvidence): readonly string[] {
  return expectations
    .filter(({ actual, expected }) => !isDeepStrictEqual(actual, expected))
    .map(
      ({ subject, actual, expected, at }) =>
        `${subject} is ${formatValue(actual)} at ${secondsText(at)}, should be ${formatValue(expected)}`,
    );
}

export function errorsWithoutCause({ unexplainedErrors }: RunEvidence): readonly string[] {
  return unexplainedErrors.map(({ text, at }) => `${text}, at ${secondsText(at)}`);
}

/**
 * Checks linearizability. The history gives the revision of every applied write, even if its outcome is unknown. The
 * checker takes that order as a hint, and verifies it.
 */
export function notLinearizable({ calls, log }: RunEvidence): readonly string[] {
  const revisions = revisionsByValue(log);
  const positions = new Map<Operation<TransactionInput, TransactionOutput>, number | undefined>();
  for (const { app, steps, uniqueValue, invokedAt, outcome } of calls.values()) {
    const [applied] = revisions.get(uniqueValue) ?? [];
    if (steps.length === 0 || outcome?.type === "refused" || (outcome === undefined && applied === undefined)) continue;
    const revision = outcome?.revision ?? applied;
    const returned = outcome && { at: outcome.at, output: outcome.output, revision };
    positions.set({ process: app, input: { steps }, invokedAt, returned }, revision);
  }
  const history = [...positions.keys()];
  const result = checkHistory({
    model: transactionsModel(),
    history,
    placeOf: (operation) => positions.get(operation),
  });
  if (result.verdict === "linearizable") return [];
  // The store's own order is illegal, or the checker wouldn't have searched for another.
  if (result.verdict === "unknown")
    return [`the order of revisions is illegal, and no other was found: ${result.reason}`];
  return result.violations.map(({ explanation }) => explanation);
}

/** Names a call in a finding. */
export function callText({ name, uniqueValue, app, user, invokedAt }: RecordedCall): string {
  return `${name} ${uniqueValue} of ${app} (${user}, at ${secondsText(invokedAt)})`;
}

export function secondsText(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

export function formatValue(value: unknown): string {
  return inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 4 });
}

function isWrite({ steps }: RecordedCall): boolean {
  return steps.some(({ kind }) => kind !== "read");
}
