// Checks access control: forbidden calls must be denied, and permitted calls must not be.
import type { RunEvidence } from "../evidence.ts";
import { whenPermitted } from "../users.ts";
import { callText, secondsText } from "./calls.ts";
import { revisionsByValue } from "./events.ts";

/**
 * Reports calls and watch events that were served without permission. A call that needs the temporarily granted role
 * must overlap a period in which the role was granted. A write with an unknown outcome counts only if it was
 * applied, and its interval has no end. A watch event's interval runs from its write to its delivery.
 */
export function servedWithoutPermission({
  authRevision,
  calls,
  temporaryGrants,
  log,
  unauthorizedCalls,
  watches,
}: RunEvidence): readonly string[] {
  if (authRevision === undefined) return [];
  const revisions = revisionsByValue(log);
  const wasGranted = (start: number, end: number) =>
    temporaryGrants.some(({ from, until }) => start <= until && from <= end);
  const forbidden = [...calls.values()].filter(({ user, access, uniqueValue, invokedAt, outcome }) => {
    if (outcome?.type !== "answered" && !revisions.has(uniqueValue)) return false;
    const when = whenPermitted(user, access);
    if (when !== "on loan") return when === "never";
    return !wasGranted(invokedAt, outcome?.at ?? Number.POSITIVE_INFINITY);
  });
  const leakedEvents = watches.flatMap(({ app, arrivalTimes = [] }) =>
    [...arrivalTimes]
      .filter(([uniqueValue, at]) => !wasGranted(calls.get(uniqueValue)?.invokedAt ?? 0, at))
      .map(([uniqueValue]) => `a watcher of ${app} received ${uniqueValue} without permission`),
  );
  return [
    ...forbidden.map(
      (call) => `${callText(call)} was served without permission to ${call.access.type} ${call.access.keyPrefix}`,
    ),
    ...leakedEvents,
    ...unauthorizedCalls.map(
      ({ caller, action, member, at }) => `${member} served ${action} for ${caller} at ${secondsText(at)}`,
    ),
  ];
}

export function deniedDespitePermission({ authRevision, calls }: RunEvidence): readonly string[] {
  return [...calls.values()]
    .filter(({ outcome }) => outcome?.type === "refused" && outcome.code === "permission-denied")
    .filter(({ user, access }) => authRevision === undefined || whenPermitted(user, access) === "always")
    .map((call) => `${callText(call)} was denied, although it may ${call.access.type} ${call.access.keyPrefix}`);
}
