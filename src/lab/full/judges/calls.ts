// Checks the responses and errors of key-value calls against the store's history, and against each other.

import { inspect, isDeepStrictEqual } from "node:util";
import type { TransactionInput, TransactionOutput } from "../../checker/index.ts";
import { checkHistory, type Operation, transactionsModel } from "../../checker/index.ts";
import type { RecordedCall, RunEvidence } from "../evidence.ts";
import { revisionsByValue } from "./events.ts";

export function appliedTwice({ calls, log }: RunEvidence): readonly string[] {
  return [...revisionsByValue(log)].flatMap(([mark, revisions]) => {
    const call = calls.get(mark);
    return call && revisions.length > 1 ? [`${callText(call)} was applied at revisions ${revisions.join(", ")}`] : [];
  });
}

/** Writes that were applied although their error, or their failed comparison, said otherwise. */
export function appliedThoughRefused({ calls, log }: RunEvidence): readonly string[] {
  return [...revisionsByValue(log)].flatMap(([mark, [revision]]) => {
    const call = calls.get(mark);
    if (call?.outcome === undefined || (call.outcome.type === "answered" && writes(call))) return [];
    const answer = call.outcome.type === "refused" ? `"${call.outcome.message}"` : "a failed comparison";
    return [`${callText(call)} ended with ${answer}, but was applied at revision ${revision}`];
  });
}

export function lostWrites({ calls, log }: RunEvidence): readonly string[] {
  const revisions = revisionsByValue(log);
  return [...calls.values()].filter(writes).flatMap((call) => {
    if (call.outcome?.type !== "answered") return [];
    const [applied] = revisions.get(call.mark) ?? [];
    if (applied === undefined) return [`${callText(call)} was acknowledged, but isn't in the history`];
    const { revision = applied } = call.outcome;
    return revision === applied ? [] : [`${callText(call)} reported revision ${revision}, but committed at ${applied}`];
  });
}

export function wrongPredictions({ predictions }: RunEvidence): readonly string[] {
  return predictions
    .filter(({ actual, expected }) => !isDeepStrictEqual(actual, expected))
    .map(
      ({ subject, actual, expected, at }) =>
        `${subject} is ${inspected(actual)} at ${secondsText(at)}, should be ${inspected(expected)}`,
    );
}

export function errorsWithoutCause({ strayErrors }: RunEvidence): readonly string[] {
  return strayErrors.map(({ text, at }) => `${text}, at ${secondsText(at)}`);
}

/**
 * Checks linearizability. The history gives the revision of every applied write, even if its outcome is unknown. The
 * checker takes that order as a hint, and verifies it.
 */
export function notLinearizable({ calls, log }: RunEvidence): readonly string[] {
  const revisions = revisionsByValue(log);
  const places = new Map<Operation<TransactionInput, TransactionOutput>, number | undefined>();
  for (const { app, steps, mark, invokedAt, outcome } of calls.values()) {
    const [applied] = revisions.get(mark) ?? [];
    if (steps.length === 0 || outcome?.type === "refused" || (outcome === undefined && applied === undefined)) continue;
    const revision = outcome?.revision ?? applied;
    const returned = outcome && { at: outcome.at, output: outcome.output, revision };
    places.set({ process: app, input: { steps }, invokedAt, returned }, revision);
  }
  const history = [...places.keys()];
  const result = checkHistory({ model: transactionsModel(), history, placeOf: (operation) => places.get(operation) });
  if (result.verdict === "linearizable") return [];
  // The store's own order is illegal, or the checker wouldn't have searched for another.
  if (result.verdict === "unknown")
    return [`the order of revisions is illegal, and no other was found: ${result.reason}`];
  return result.violations.map(({ explanation }) => explanation);
}

/** Names a call in a finding. */
export function callText({ name, mark, app, user, invokedAt }: RecordedCall): string {
  return `${name} ${mark} of ${app} (${user}, at ${secondsText(invokedAt)})`;
}

export function secondsText(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

export function inspected(value: unknown): string {
  return inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 4 });
}

function writes({ steps }: RecordedCall): boolean {
  return steps.some(({ kind }) => kind !== "read");
}
