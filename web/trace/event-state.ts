// Determines which state the viewer shows for an event, and what it explains by default.
import type { Question, Recording, RoleState, TracedOperation } from "../../src/lab/explain/index.ts";
import type { TraceEvent, TraceNodeId } from "../../src/lab/trace/index.ts";

/**
 * Returns the last of the consecutive events that share the member and timestamp of `event`. The page shows the state
 * after all of them. For the initial "run" event, this includes the startup of every member.
 */
export function lastSimultaneousEvent(recording: Recording, event: number): number {
  if (event < 1) return event;
  const first = recording.event(event);
  if (first.type === "run") return recording.eventAt(first.at);
  if (!("replica" in first) || first.type === "client-return") return event;
  let last = event;
  for (let next = event + 1; next <= recording.eventCount; next++) {
    const other = recording.event(next);
    if (other.at !== first.at || !("replica" in other) || other.replica !== first.replica) break;
    last = next;
  }
  return last;
}

/** Returns a replica's role and term after an event, as reported by the replica or inferred from its messages. */
export function roleStateAfter(
  recording: Recording,
  replica: TraceNodeId,
  event: number,
): Pick<RoleState, "role" | "term"> {
  const { role, term } = recording.isInferred(replica)
    ? (recording.lane(replica).spans.findLast((span) => span.event <= event) ?? {})
    : recording.transitions.roleStateAfter(replica, event);
  return { role, term };
}

/** Returns the events at which a replica became the leader. */
export function electionsOf(recording: Recording): ReadonlySet<number> {
  const events = recording.replicas.flatMap((replica) => {
    const changes = recording.isInferred(replica)
      ? recording.lane(replica).spans
      : recording.transitions.of(replica).map(({ event, after }) => ({ event, role: after.role }));
    const unpaused = changes.filter(({ role }) => role !== "paused");
    return unpaused.filter(({ role }, index) => role === "leader" && unpaused[index - 1]?.role !== "leader");
  });
  return new Set(events.map(({ event }) => event));
}

/** Returns the number of the event that sent a delivered or dropped message. Undefined for other events. */
export function sendEventOf({ messages }: Recording, end: TraceEvent): number | undefined {
  return end.type === "deliver" || end.type === "drop" ? messages.sent.values[messages.rowOf(end.id) ?? -1] : undefined;
}

/** Returns a function that finds the operation to which an event belongs: as its call, its return or a message. */
export function operationFinder(recording: Recording): (event: number) => TracedOperation | undefined {
  const { operations } = recording;
  // The messages of a course run don't name their operation.
  const bySend = new Map<number, TracedOperation>();
  for (const operation of operations.all) {
    for (const attempt of operation.attempts)
      for (const { event } of [attempt, ...attempt.answers]) bySend.set(event, operation);
  }
  return (given) => {
    const number = sendEventOf(recording, recording.event(given)) ?? given;
    const event = recording.event(number);
    return "operation" in event && event.operation !== undefined ? operations.of(event.operation) : bySend.get(number);
  };
}

/** Chooses what to explain: a role that just changed, or else the role of the leader, a candidate or any member. */
export function defaultQuestion(recording: Recording, event: number): Question | undefined {
  if (event < 1) return undefined;
  const end = lastSimultaneousEvent(recording, event);
  const transition = recording.transitions.at(event);
  if (
    transition !== undefined &&
    !recording.isInferred(transition.replica) &&
    transition.before.role !== transition.after.role
  )
    return { kind: "role", replica: transition.replica, event };
  const states = recording.replicas.map((replica) => ({
    replica,
    ...roleStateAfter(recording, replica, end),
  }));
  const leader = states
    .filter(({ role }) => role === "leader")
    .toSorted((one, other) => (other.term ?? 0) - (one.term ?? 0))[0];
  const subject =
    leader ??
    states.find(({ role }) => role === "candidate" || role === "pre-candidate") ??
    states.find(({ role }) => role !== undefined);
  return subject === undefined ? undefined : { kind: "role", replica: subject.replica, event: end };
}
