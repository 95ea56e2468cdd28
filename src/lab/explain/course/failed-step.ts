// The cause of a failed step of the course. A step records what it staged, saw and proved, so nothing is inferred.
import { STEP_TOPICS } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { Cause } from "./diagnosis.ts";
import { causeOf, type Moment, STEPS_MAX } from "./finding.ts";
import { crashes } from "./processes.ts";
import { putMoment } from "./replication.ts";
import { type WrongGet, wrongGetsOf } from "./wrong-gets.ts";

/** One cause if the step failed, and otherwise none. */
export function causesOfStep(recording: Recording): readonly Cause[] {
  const [failure] = recording.violations;
  if (failure === undefined) return [];
  const { rule, detail } = failure.violation;
  const wrong = failingGetOf(recording);
  const recorded = [
    ...annotations(recording, STEP_TOPICS.staged).map((staged) => ({ ...staged, name: "Staged" })),
    { event: (wrong?.get.ok ?? failure).event, name: "Saw", text: detail, isBroken: true },
  ];
  // The viewer draws only the operations that a moment refers to. These moments never displace the step's own.
  const missedPut = wrong === undefined ? [] : missedPutMoments(recording, wrong);
  const freeSlots = Math.max(0, STEPS_MAX - recorded.length);
  const cause = causeOf(recording, {
    kind: "failed-step",
    title: `The step ${rule} failed`,
    proof: annotations(recording, STEP_TOPICS.proof)[0]?.text ?? detail,
    steps: [...recorded, ...missedPut.slice(0, freeSlots)],
    stderr: crashes(recording)[0]?.stderr,
  });
  const text = annotations(recording, STEP_TOPICS.advice)[0]?.text;
  return [text === undefined ? cause : { ...cause, advice: { text }, text: `${cause.text}\nTo change: ${text}` }];
}

/** The wrong get that failed a step. Earlier ones belong to polls, whose values the step ignores. */
export function failingGetOf(recording: Recording): WrongGet | undefined {
  return wrongGetsOf(recording).find(({ get }) => get.ok.at === recording.violations[0]?.violation.at);
}

/** The acknowledgement of the put that a get missed, and a duplicate message after it, in one time range. */
function missedPutMoments(recording: Recording, wrong: WrongGet): readonly (Moment | undefined)[] {
  if (wrong.put === undefined) return [];
  const repeated = repeatedDelivery(recording, wrong);
  const since = Math.min(wrong.put.ok.at, repeated?.since ?? Number.POSITIVE_INFINITY);
  return [{ ...putMoment(wrong.put), since }, repeated];
}

/** The first duplicate message that reached the reading replica between the missed put and the wrong get. */
function repeatedDelivery(recording: Recording, { get, put }: WrongGet): Moment | undefined {
  if (put === undefined) return undefined;
  const { messages } = recording;
  for (let event = put.ok.event; event < get.ok.event; event++) {
    const delivery = recording.event(event);
    if (delivery.type !== "deliver" || delivery.to !== get.ok.from) continue;
    const firstRow = messages.rowOf(delivery.id);
    if (firstRow === undefined || messages.ended.values[firstRow] === event) continue;
    const text = `An earlier “${delivery.message}” from ${delivery.from} reached ${delivery.to} again.`;
    const since = messages.sentAt.values[firstRow];
    return { event, since, name: "Repeated", text, messages: [messages.ended.values.indexOf(event)] };
  }
  return undefined;
}

function annotations({ events }: Recording, topic: string): readonly { event: number; text: string }[] {
  return events.flatMap((event, at) =>
    event.type === "annotation" && event.topic === topic ? [{ event: at + 1, text: event.text }] : [],
  );
}
