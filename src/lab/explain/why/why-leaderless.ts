// The explanation of a follower without a leader: its last transition, and the state of the latest leader.
import type { TraceNodeId } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { RoleTransition } from "../recording/role-transitions.ts";
import { say } from "../text/phrase.ts";
import { deathNoticeOf, messageEndedBy } from "./election.ts";
import { latestVictory, leadershipEndOf } from "./leadership-end.ts";
import type { Explanation, ExplanationStep } from "./question.ts";

export function whyLeaderless(
  recording: Recording,
  { replica, event }: { readonly replica: TraceNodeId; readonly event: number },
): Explanation {
  const last = recording.transitions.last(
    replica,
    event,
    ({ before, after }) => before.role !== "paused" && after.role !== "paused",
  );
  return {
    question: say`Why does ${replica} have no leader?`,
    steps: [
      ...(last === undefined ? [] : [transitionStep(recording, last)]),
      leaderStep(recording, { replica, event }),
    ],
  };
}

/** Explains the transition that left the replica without a leader. */
function transitionStep(recording: Recording, transition: RoleTransition): ExplanationStep {
  const { event, at, replica, before, after } = transition;
  const isNew = before.role === undefined || before.role === "dead";
  if (isNew) return { event, at, text: say`it started, and members start as followers`, rule: "Raft §5.2" };
  const notice = deathNoticeOf(recording, transition);
  if (notice !== undefined) return { event, at, text: say`it was told that ${notice.dead} had died` };
  if (after.term === before.term) {
    const hasAsked = before.role === "candidate" || before.role === "pre-candidate";
    return {
      event,
      at,
      text: hasAsked ? say`it asked for votes, and did not get enough` : say`it stopped following its leader`,
    };
  }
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
  const victory = latestVictory(recording, event);
  if (victory === undefined) return { event: 1, at: 0, text: say`no leader has been elected yet` };
  const ending = leadershipEndOf(recording, victory, event);
  if (ending !== undefined) return ending;
  const hasHeard = recording.events
    .slice(victory.event, event)
    .some((each) => each.type === "deliver" && each.from === victory.replica && each.to === replica);
  const silence = hasHeard ? "" : `, and ${replica} has not heard from it since`;
  return {
    event: victory.event,
    at: victory.at,
    text: say`${victory.replica} leads term ${victory.after.term ?? "?"}${silence}`,
  };
}
