// The cause of a failed step of the course. A step records what it staged and saw, so nothing is inferred.
import { STEP_TOPICS } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { Cause } from "./diagnosis.ts";
import { causeOf } from "./finding.ts";
import { wrongGetsOf } from "./wrong-gets.ts";

/** One cause if the step failed, and otherwise none. */
export function causesOfStep(recording: Recording): readonly Cause[] {
  const [failure] = recording.violations;
  if (failure === undefined) return [];
  const { rule, detail, at } = failure.violation;
  // With a wrong get as its last event, the story also shows the operations on that key.
  const answer = wrongGetsOf(recording).find(({ get }) => recording.event(get.ok.event).at === at)?.get.ok;
  const cause = causeOf(recording, {
    kind: "failed-step",
    title: `The step ${rule} failed`,
    proof: detail,
    steps: [
      ...annotations(recording, STEP_TOPICS.staged).map((staged) => ({ ...staged, name: "Staged" })),
      { event: (answer ?? failure).event, name: "Saw", text: detail, isBroken: true },
    ],
  });
  const text = annotations(recording, STEP_TOPICS.advice)[0]?.text;
  return [text === undefined ? cause : { ...cause, advice: { text }, text: `${cause.text}\nTo change: ${text}` }];
}

function annotations({ events }: Recording, topic: string): readonly { event: number; text: string }[] {
  return events.flatMap((event, at) =>
    event.type === "annotation" && event.topic === topic ? [{ event: at + 1, text: event.text }] : [],
  );
}
