// The explanation of an event: its causal chain back to a timer, a client or a fault.
import type { DropEvent } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import { changesRole } from "../recording/role-transitions.ts";
import { eventText } from "../text/event-text.ts";
import { say } from "../text/phrase.ts";
import { causalChain } from "./causes.ts";
import { messageEndedBy } from "./election.ts";
import { latestVictory, leadershipEndOf } from "./leadership-end.ts";
import type { Explanation, ExplanationStep } from "./question.ts";
import { whyOperation } from "./why-operation.ts";
import { whyRole } from "./why-role.ts";

const STEPS_MAX = 8;

export function whyEvent(recording: Recording, number: number): Explanation | undefined {
  const event = recording.event(number);
  switch (event.type) {
    case "client-invoke":
    case "client-return":
      return whyOperation(recording, event.operation);
    case "kill":
    case "crash":
    case "pause":
      return whyRole(recording, { replica: event.replica, event: number });
    case "run":
    case "heal":
    case "annotation":
      return undefined;
    case "drop":
      return whyLost(recording, event, number);
    default: {
      const transition = recording.transitions.at(number);
      if (transition !== undefined && changesRole(transition) && transition.after.role !== "follower") {
        return whyRole(recording, { replica: transition.replica, event: number });
      }
      return { question: say`Why this: ${eventText(recording, number)}?`, steps: causeSteps(recording, number) };
    }
  }
}

/** A lost message: its sending, and the reason for its loss. */
function whyLost(recording: Recording, { at, to, from, reason, detail }: DropEvent, number: number): Explanation {
  const steps: ExplanationStep[] = [];
  const cut = reason === "partition" ? recording.partitions.at(at) : undefined;
  const death =
    reason === "dead" ? recording.transitions.last(to, number, ({ after }) => after.role === "dead") : undefined;
  if (cut !== undefined) steps.push({ event: cut.event, at: cut.from, text: eventText(recording, cut.event) });
  else if (death !== undefined)
    steps.push({ event: death.event, at: death.at, text: eventText(recording, death.event) });
  else steps.push({ event: number, at, text: say`${detail ?? LOSS_REASONS[reason] ?? `it was lost: ${reason}`}` });
  const message = messageEndedBy(recording, number);
  if (message !== undefined) {
    const { sentEvent, arrival } = message;
    steps.push({
      event: sentEvent,
      at: message.sent.at,
      text: eventText(recording, sentEvent),
      messages: [arrival.row],
    });
  }
  return { question: say`Why was this message from ${from} to ${to} lost?`, steps };
}

const LOSS_REASONS: Readonly<Record<string, string>> = {
  loss: "the simulated network dropped it at random",
  aimed: "an injected fault dropped this message",
  "not-ready": "its receiver was not ready yet",
  overflow: "the receiver's queue was full",
  malformed: "it was not well-formed",
};

function causeSteps(recording: Recording, number: number): readonly ExplanationStep[] {
  const [, ...causes] = causalChain(recording, number, { max: STEPS_MAX });
  const steps: ExplanationStep[] = causes.map((event) => {
    const cause = recording.event(event);
    const row = cause.type === "deliver" || cause.type === "send" ? recording.messages.rowOf(cause.id) : undefined;
    return { event, at: cause.at, text: eventText(recording, event), ...(row !== undefined && { messages: [row] }) };
  });
  const first = causes.at(-1);
  const root = first === undefined ? undefined : recording.event(first);
  if (first === undefined || root?.type !== "timer") return steps;
  // The timer of a follower waits for the leader of the follower's own term, and that of a leader for its followers.
  const { term = Number.POSITIVE_INFINITY } = recording.transitions.roleStateBefore(root.replica, first);
  const ending = leadershipEndOf(recording, latestVictory(recording, first, term + 1), first);
  return ending === undefined ? steps : [...steps, ending];
}
