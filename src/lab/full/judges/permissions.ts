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
  loans,
  log,
  unauthorizedCalls,
  watches,
}: RunEvidence): readonly string[] {
  if (authRevision === undefined) return [];
  const revisions = revisionsByValue(log);
  const wasLent = (start: number, end: number) => loans.some(({ from, until }) => start <= until && from <= end);
  const forbidden = [...calls.values()].filter(({ user, access, mark, invokedAt, outcome }) => {
    if (outcome?.type !== "answered" && !revisions.has(mark)) return false;
    const when = whenPermitted(user, access);
    if (when !== "on loan") return when === "never";
    return !wasLent(invokedAt, outcome?.at ?? Number.POSITIVE_INFINITY);
  });
  const overheard = watches.flatMap(({ app, borrowed = [] }) =>
    [...borrowed]
      .filter(([mark, at]) => !wasLent(calls.get(mark)?.invokedAt ?? 0, at))
      .map(([mark]) => `a watcher of ${app} received ${mark} without permission`),
  );
  return [
    ...forbidden.map(
      (call) => `${callText(call)} was served without permission to ${call.access.type} ${call.access.area}`,
    ),
    ...overheard,
    ...unauthorizedCalls.map(
      ({ caller, action, member, at }) => `${member} served ${action} for ${caller} at ${secondsText(at)}`,
    ),
  ];
}

export function deniedDespitePermission({ authRevision, calls }: RunEvidence): readonly string[] {
  return [...calls.values()]
    .filter(({ outcome }) => outcome?.type === "refused" && outcome.code === "permission-denied")
    .filter(({ user, access }) => authRevision === undefined || whenPermitted(user, access) === "always")
    .map((call) => `${callText(call)} was denied, although it may ${call.access.type} ${call.access.area}`);
}
