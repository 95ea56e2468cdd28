// Learners as the pages show them. A learner reports the role "follower", and only the membership sets it apart.
import type { LaneSpan, Recording } from "../../src/lab/explain/index.ts";
import type { TraceRole } from "../../src/lab/trace/index.ts";

/** Returns "learner" for a follower that is a learner at the given time, and otherwise `role`. */
export function roleOrLearner(
  { memberships }: Recording,
  { replica, role, at }: { readonly replica: string; readonly role: TraceRole | undefined; readonly at: number },
): TraceRole | undefined {
  return role === "follower" && memberships.at(at)?.learners?.includes(replica) === true ? "learner" : role;
}

/** Splits a replica's spans where it becomes or stops being a learner. */
export function withLearnerSpans(
  recording: Recording,
  replica: string,
  spans: readonly LaneSpan[],
): readonly LaneSpan[] {
  const periods = recording.memberships.spans;
  if (!periods.some(({ membership }) => membership.learners?.includes(replica))) return spans;
  return spans.flatMap((span) => {
    if (span.role !== "follower") return span;
    return periods
      .map(({ from, to }) => ({ ...span, from: Math.max(from, span.from), to: Math.min(to, span.to) }))
      .filter(({ from, to }) => from < to)
      .map((part) => ({ ...part, role: roleOrLearner(recording, { replica, role: span.role, at: part.from }) }));
  });
}
