// The explanation of a follower without a leader: its last transition, and the state of the latest leader.
import type { TraceNodeId } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import { changesRole, type RoleTransition } from "../recording/role-transitions.ts";
import { say } from "../text/phrase.ts";
import { messageEndedBy } from "./election.ts";
import { leadershipEndOf } from "./leadership-end.ts";
import type { Explanation, ExplanationStep } from "./question.ts";

export function whyLeaderless(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): Explanation {
  const last = recording.transitions.last(replica, event, ({ before }) => before.role !== "paused");
  return {
    question: say`Why does ${replica} have no leader?`,
    steps: [
      ...(last === undefined ? [] : [transitionStep(recording, last)]),
      leaderStep(recording, { replica, event }),
    ],
  };
}

/** Explains the transition that left the replica without a leader. */
function transitionStep(recording: Recording, { event, at, replica, before, after }: RoleTransition): ExplanationStep {
  const isNew = before.role === undefined || before.role === "dead";
  if (isNew) return { event, at, text: say`it started, and members start as followers`, rule: "Raft §5.2" };
  if (after.term === before.term) return { event, at, text: say`it asked for votes, and did not get enough` };
  const message = event > 1 ? messageEndedBy(recording, event - 1) : undefined;
  const term = after.term ?? "?";
  if (message?.sent.to !== replica)
    return { event, at, text: say`it entered term ${term}, and has not heard from a leader in that term` };
  const { kind, isAnswer } = recording.meaningOf(message.sent);
  const text =
    kind === "vote" && !isAnswer
      ? say`${message.sent.from} asked for its vote in term ${term}`
      : say`it heard of term ${term} from ${message.sent.from}`;
  return { event, at, text, messages: [message.arrival.row], rule: "Raft §5.1" };
}

/** The state of the latest leader: out of contact, gone, or not elected yet. */
function leaderStep(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): ExplanationStep {
  const { transitions, replicas } = recording;
  const leading = replicas
    .flatMap((id) => transitions.last(id, event, changesRole) ?? [])
    .filter(({ after }) => after.role === "leader")
    .toSorted((one, other) => (other.after.term ?? 0) - (one.after.term ?? 0))[0];
  if (leading !== undefined) {
    const text = say`${leading.replica} leads term ${leading.after.term ?? "?"}, and ${replica} has not heard from it since`;
    return { event: leading.event, at: leading.at, text };
  }
  const ending = leadershipEndOf(recording, { event: event + 1, at: recording.event(event).at });
  if (ending !== undefined) return { event: ending.event, at: ending.at, text: ending.text };
  return { event: 1, at: 0, text: say`no leader has been elected yet` };
}
