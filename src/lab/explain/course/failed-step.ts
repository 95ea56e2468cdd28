// The cause of a failed step of the course. A step records what it staged, saw and proved, so nothing is inferred.
import { STEP_TOPICS } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { Cause } from "./diagnosis.ts";
import { causeOf } from "./finding.ts";
import { type WrongGet, wrongGetsOf } from "./wrong-gets.ts";

/** One cause if the step failed, and otherwise none. */
export function causesOfStep(recording: Recording): readonly Cause[] {
  const [failure] = recording.violations;
  if (failure === undefined) return [];
  const { rule, detail } = failure.violation;
  // With a wrong get as its last event, the story also shows the operations on that key.
  const answer = failingGetOf(recording)?.get.ok;
  const cause = causeOf(recording, {
    kind: "failed-step",
    title: `The step ${rule} failed`,
    proof: annotations(recording, STEP_TOPICS.proof)[0]?.text ?? detail,
    steps: [
      ...annotations(recording, STEP_TOPICS.staged).map((staged) => ({ ...staged, name: "Staged" })),
      { event: (answer ?? failure).event, name: "Saw", text: detail, isBroken: true },
    ],
  });
  const text = annotations(recording, STEP_TOPICS.advice)[0]?.text;
  return [text === undefined ? cause : { ...cause, advice: { text }, text: `${cause.text}\nTo change: ${text}` }];
}

/** The wrong get that failed a step. Earlier ones belong to polls, whose values the step ignores. */
export function failingGetOf(recording: Recording): WrongGet | undefined {
  return wrongGetsOf(recording).find(({ get }) => get.ok.at === recording.violations[0]?.violation.at);
}

function annotations({ events }: Recording, topic: string): readonly { event: number; text: string }[] {
  return events.flatMap((event, at) =>
    event.type === "annotation" && event.topic === topic ? [{ event: at + 1, text: event.text }] : [],
  );
}
