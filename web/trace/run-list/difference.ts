// The first event at which two runs differ.
import type { Recording } from "../../../src/lab/explain/index.ts";

/** Returns the number of the first differing event, or undefined if one run equals or is a prefix of the other. */
export function firstDifference(one: Recording, other: Recording): number | undefined {
  const count = Math.min(one.eventCount, other.eventCount);
  // The first event is only the run's header.
  for (let number = 2; number <= count; number++) {
    if (JSON.stringify(one.event(number)) !== JSON.stringify(other.event(number))) return number;
  }
  return undefined;
}

/** Whether two runs have the same first event, not counting the header. */
export function shareStart(one: Recording, other: Recording): boolean {
  if (Math.min(one.eventCount, other.eventCount) < 2) return false;
  return JSON.stringify(one.event(2)) === JSON.stringify(other.event(2));
}
