// Finds the points in a run that the step and seek controls jump to.
import type { Recording } from "../../src/lab/explain/index.ts";
import type { TraceEvent } from "../../src/lab/trace/index.ts";
import { findAnomalies } from "./bugs/anomalies.ts";

export type SeekTarget = "election" | "commit" | "violation";

interface SearchStart {
  readonly at: number;
  readonly direction: 1 | -1;
}

/** Returns the time of the next or previous visible event, ignoring heartbeats. */
export function stepFrom(
  recording: Recording,
  { at, direction, member }: SearchStart & { readonly member?: string | undefined },
): number | undefined {
  return findNearestTime(recording, { at, direction }, (number) => {
    const event = recording.event(number);
    return isVisible(recording, event) && (member === undefined || isAbout(event, member));
  });
}

/**
 * Returns the time of the next or previous election win, commit or violation. A trace records only the first broken
 * rule, so the anomalies that follow count as violations too, and the search wraps around after the last one.
 */
export function findSeekTime(
  recording: Recording,
  { goal, ...from }: SearchStart & { readonly goal: SeekTarget },
): number | undefined {
  if (goal === "violation") {
    const [first] = recording.violations;
    if (first === undefined) return undefined;
    const events = [first, ...findAnomalies(recording)].map(({ event }) => event);
    const found = findNearestTime(recording, from, (number) => events.includes(number));
    return found ?? (from.direction === 1 ? first.violation.at : undefined);
  }
  return findNearestTime(recording, from, (number) => {
    const event = recording.event(number);
    if (event.type !== "state") return false;
    return goal === "election" ? event.role === "leader" : recording.entries.committedBy(number).length > 0;
  });
}

function findNearestTime(
  recording: Recording,
  { at, direction }: SearchStart,
  matches: (number: number) => boolean,
): number | undefined {
  const now = recording.eventCount === 0 ? 0 : recording.eventAt(at);
  for (
    let number = direction === 1 ? now + 1 : now;
    number >= 1 && number <= recording.eventCount;
    number += direction
  ) {
    const time = recording.event(number).at;
    // Events at the displayed time itself are skipped.
    if ((direction === 1 ? time > at : time < at) && matches(number)) return time;
  }
  return undefined;
}

function isVisible({ messages }: Recording, event: TraceEvent): boolean {
  switch (event.type) {
    case "send":
    case "deliver":
    case "drop": {
      const row = messages.rowOf(event.id);
      return row !== undefined && messages.isQuiet.values[row] === 0;
    }
    case "state":
      return (
        event.role !== undefined ||
        event.term !== undefined ||
        event.log !== undefined ||
        event.commitIndex !== undefined
      );
    case "persist":
      return event.phase === "done" && (event.lastIndex ?? 0) > 0;
    case "run":
    case "timer":
    case "clock":
      return false;
    default:
      return true;
  }
}

function isAbout(event: TraceEvent, member: string): boolean {
  if (event.type === "send") return event.from === member;
  if (event.type === "deliver" || event.type === "drop") return event.to === member;
  return "replica" in event && event.replica === member;
}
