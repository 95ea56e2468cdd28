// The safety rules of the simulated system `full`. Each rule has a checker ("judge"), which is a pure function of the
// recorded evidence and returns one line per violation.

import type { FullRule } from "../../rules/index.ts";
import type { RunEvidence } from "../evidence.ts";
import { FENCED_KEY, LOCK_NAME } from "../users.ts";
import {
  appliedThoughRefused,
  appliedTwice,
  errorsWithoutCause,
  failedExpectations,
  lostWrites,
  notLinearizable,
} from "./calls.ts";
import { earlyExpiries, lateExpiries, wrongExpiringWrites } from "./expiry.ts";
import { lateFailures, misreportedFailures } from "./failed-calls.ts";
import { fencesOutOfOrder } from "./fences.ts";
import { earlyDeletions, isContenderKey, writesWithoutLock } from "./leases.ts";
import { deniedDespitePermission, servedWithoutPermission } from "./permissions.ts";
import { wrongReadings } from "./readings.ts";
import { inconsistentSums, lostUpdates, wrongJobRuns } from "./recipes.ts";
import { registersNotLinearizable } from "./registers.ts";
import { earlyCompactions } from "./retention.ts";
import { brokenHistory, falseCompactions, wrongEvents } from "./watches.ts";

/** The checkers run in this order. The history is checked first, because the other checkers rely on it. */
const CHECKERS = {
  "the history has every revision once": brokenHistory,
  "no answer without permission": servedWithoutPermission,
  "no permitted call is denied": deniedDespitePermission,
  "a write is applied at most once": appliedTwice,
  "a refused write is not applied": appliedThoughRefused,
  "an acknowledged write is applied": lostWrites,
  "a read shows its revision": wrongReadings,
  "calls are linearizable": notLinearizable,
  "leases, users and members are linearizable": registersNotLinearizable,
  "an error has its code and class": misreportedFailures,
  "a call fails by its deadline": lateFailures,
  "no update is lost": lostUpdates,
  "a write with a TTL does what it reports": wrongExpiringWrites,
  "a key lasts until its deadline": earlyExpiries,
  "a key ends at its deadline": lateExpiries,
  "overlapping reads see one revision": inconsistentSums,
  "a job runs once unless it is interrupted": wrongJobRuns,
  "a caller finds the state that it made": failedExpectations,
  "every error has a cause": errorsWithoutCause,
  "every event arrives once and in order": wrongEvents,
  "only a compaction ends a watch": falseCompactions,
  "history lasts for the retention period": earlyCompactions,
  "fences only grow": fencesOutOfOrder,
  "only the holder writes under a lock": unfencedWrites,
  "a lease lasts until it is reported lost": ({ leasedKeys, log, seenAt }) => earlyDeletions(leasedKeys, log, seenAt),
} satisfies Partial<Record<FullRule, (evidence: RunEvidence) => readonly string[]>>;

export type ClientRule = keyof typeof CHECKERS;

export const CLIENT_RULES = Object.keys(CHECKERS) as readonly ClientRule[];

const FINDINGS_SHOWN = 5;

/** Returns the first rule that the evidence violates, or undefined if all rules hold. */
export function checkEvidence(
  evidence: RunEvidence,
): { readonly rule: ClientRule; readonly detail: string } | undefined {
  for (const rule of CLIENT_RULES) {
    const findings = CHECKERS[rule](evidence);
    if (findings.length === 0) continue;
    const more = findings.length > FINDINGS_SHOWN ? [`and ${findings.length - FINDINGS_SHOWN} more`] : [];
    return { rule, detail: [...findings.slice(0, FINDINGS_SHOWN), ...more].join("\n") };
  }
  return undefined;
}

function unfencedWrites({ log }: RunEvidence): readonly string[] {
  const queuePrefix = `${LOCK_NAME}/`;
  const withoutData = log.filter(
    (event) => event.type === "delete" || event.key === FENCED_KEY || isContenderKey(event, queuePrefix),
  );
  return writesWithoutLock(withoutData, { queuePrefix, guardedKey: FENCED_KEY });
}
