// The judges of permissions, in both directions.
import type { RunEvidence } from "../evidence.ts";
import { whenPermitted } from "../users.ts";
import { callText, secondsText } from "./calls.ts";
import { revisionsByValue } from "./events.ts";

/** A call that needs the loan must overlap one. A write of unknown outcome counts if it was applied, and has no end. */
export function servedWithoutPermission({
  authRevision,
  calls,
  loans,
  log,
  trespasses,
}: RunEvidence): readonly string[] {
  if (authRevision === undefined) return [];
  const revisions = revisionsByValue(log);
  const forbidden = [...calls.values()].filter(({ user, access, mark, invokedAt, outcome }) => {
    if (outcome?.type !== "answered" && !revisions.has(mark)) return false;
    const when = whenPermitted(user, access);
    if (when !== "on loan") return when === "never";
    return !loans.some(({ from, until }) => invokedAt <= until && from <= (outcome?.at ?? Number.POSITIVE_INFINITY));
  });
  return [
    ...forbidden.map(
      (call) => `${callText(call)} was served without permission to ${call.access.type} ${call.access.area}`,
    ),
    ...trespasses.map(
      ({ caller, action, member, at }) => `${member} answered ${action} of ${caller} at ${secondsText(at)}`,
    ),
  ];
}

export function deniedDespitePermission({ authRevision, calls }: RunEvidence): readonly string[] {
  return [...calls.values()]
    .filter(({ outcome }) => outcome?.type === "refused" && outcome.code === "permission-denied")
    .filter(({ user, access }) => authRevision === undefined || whenPermitted(user, access) === "always")
    .map((call) => `${callText(call)} was denied, although it may ${call.access.type} ${call.access.area}`);
}
