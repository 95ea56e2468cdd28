// Navigation through a run: to the next event, election, commit or violation, and to a time range that suits a moment.
import type { Recording } from "../../../src/lab/explain/index.ts";
import type { TraceNodeId } from "../../../src/lab/trace/index.ts";
import type { TimeRange } from "../../shared/timeline/time-scale.ts";
import { isAbout, isSteppingStop } from "../event-line.ts";
import { electionsOf } from "../event-state.ts";
import type { MessageIndex } from "./message-index.ts";

export type Goal = "event" | "election" | "commit" | "violation";

export interface SeekOptions {
  readonly goal: Goal;
  readonly direction: 1 | -1;
  /** Only events of this member. */
  readonly member?: TraceNodeId | undefined;
  /** Restricts stepping to search matches. Holds 1 at the number of each matching event. */
  readonly found?: Uint8Array | undefined;
}

/** Returns the nearest matching event after or before `from`, or undefined if there is none. */
export function nextEvent(recording: Recording, from: number, options: SeekOptions): number | undefined {
  const { goal, direction, member, found } = options;
  const elections = goal === "election" ? electionsOf(recording) : undefined;
  const passes = (event: number): boolean => {
    switch (goal) {
      case "event":
        if (found !== undefined && found[event] !== 1) return false;
        if (member !== undefined && !isAbout(recording.event(event), member)) return false;
        return isSteppingStop(recording, event) || found !== undefined;
      case "election":
        return elections?.has(event) === true;
      case "commit":
        return recording.entries.committedBy(event).length > 0;
      case "violation":
        return recording.event(event).type === "violation";
    }
  };
  for (let event = from + direction; event >= 1 && event <= recording.eventCount; event += direction) {
    if (passes(event)) return event;
  }
  return undefined;
}

/** The number of labelled arrows that fit side by side. */
const MESSAGES_CLOSE = 24;

/** Returns a time range around `ms` that is narrow enough to show individual messages. */
export function closeUpRange(recording: Recording, index: MessageIndex, ms: number): TimeRange {
  let half = 8;
  const limit = Math.max(half, recording.endMs);
  for (; half < limit; half *= 1.5) {
    if (index.count({ from: ms - half * 1.2, to: ms + half * 0.8 }) >= MESSAGES_CLOSE) break;
  }
  return { from: ms - half * 1.2, to: ms + half * 0.8 };
}

/** Clamps a range to the run, and to a minimum length that avoids rounding errors. */
export function clampRange(whole: TimeRange, { from, to }: TimeRange): TimeRange {
  const runLength = whole.to - whole.from;
  const span = Math.min(Math.max(to - from, 0.05), runLength * 1.02);
  const middle = (from + to) / 2;
  const low = Math.min(Math.max(middle - span / 2, whole.from - runLength * 0.01), whole.to + runLength * 0.01 - span);
  return { from: low, to: low + span };
}

/** Shifts the range if necessary, so that `ms` lies inside it with a margin. */
export function including({ from, to }: TimeRange, ms: number): TimeRange {
  const span = to - from;
  const margin = span * 0.08;
  if (ms >= from + margin && ms <= to - margin) return { from, to };
  const low = ms < from + margin ? ms - span * 0.25 : ms - span * 0.75;
  return { from: low, to: low + span };
}
