// The end of a leadership, which is the cause of the next election.
import type { TraceNodeId } from "../../trace/index.ts";
import { reachesMajority } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader, type RoleTransition } from "../recording/role-transitions.ts";
import { type Phrase, say } from "../text/phrase.ts";
import { seconds } from "../text/words.ts";

export interface LeadershipEnd {
  readonly event: number;
  readonly at: number;
  /** "n5, the leader of term 5, was cut off at 7.589 s". */
  readonly text: Phrase;
  readonly leader: TraceNodeId;
}

/**
 * The end of the last leadership before an event: a crash, a pause, a partition, or a step-down. Undefined if the trace
 * shows none of them. Leaderships of `except` are ignored.
 */
export function leadershipEndOf(
  recording: Recording,
  { event: until, at: untilAt, except }: { readonly event: number; readonly at: number; readonly except?: TraceNodeId },
): LeadershipEnd | undefined {
  const { transitions, partitions } = recording;
  const victory = transitions.all.findLast(
    (each) => each.event < until && becomesLeader(each) && each.replica !== except,
  );
  if (victory === undefined) return undefined;
  const { replica: leader } = victory;
  const { term } = victory.after;
  const name = `${leader}, ${term === undefined ? "which acted as the leader" : `the leader of term ${term}`},`;
  const end = transitions
    .of(leader)
    .find(({ event, after }) => event > victory.event && event < until && after.role !== "leader");
  if (end !== undefined && (end.after.role === "dead" || end.after.role === "paused")) {
    const verb = end.after.role === "dead" ? "crashed" : "was paused";
    const text = say`${name} ${verb} at ${seconds(end.at)}`;
    return { event: end.event, at: end.at, leader, text };
  }
  const cut = partitions.all.findLast(
    (each) =>
      each.from <= (end?.at ?? untilAt) &&
      each.to > victory.at &&
      !reachesMajority(each, leader, recording.votersAt(each.from)),
  );
  const stepDownText = end === undefined || term === undefined ? "" : ` and stepped down at ${seconds(end.at)}`;
  if (cut !== undefined) {
    const text = say`${name} was cut off at ${seconds(cut.from)}${stepDownText}`;
    return { event: cut.event, at: cut.from, leader, text };
  }
  if (end === undefined) return undefined;
  const text =
    term === undefined
      ? say`${leader} acted as the leader until ${seconds(end.at)}`
      : say`${name} stepped down at ${seconds(end.at)}`;
  return { event: end.event, at: end.at, leader, text };
}

/** For a new leader or a candidate: the end of the previous leadership. */
export function leadershipEndBefore(
  recording: Recording,
  { event, at, replica }: RoleTransition,
): LeadershipEnd | undefined {
  return leadershipEndOf(recording, { event, at, except: replica });
}
