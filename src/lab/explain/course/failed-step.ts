// Builds the diagnosis of a failed course step from the actions, observations and proof that the step recorded.
import { STEP_TOPICS } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { Cause } from "./diagnosis.ts";
import { causeOf, type Moment, STEPS_MAX } from "./finding.ts";
import { crashes, exceptionsOf } from "./processes.ts";
import { putMoment } from "./replication.ts";
import { failingGetOf, findingOfProof } from "./step-evidence.ts";
import type { WrongGet } from "./wrong-gets.ts";

/** Returns one cause if the step failed, and otherwise none. */
export function causesOfStep(recording: Recording): readonly Cause[] {
  const [failure] = recording.violations;
  if (failure === undefined) return [];
  const { rule, detail } = failure.violation;
  const wrongGet = failingGetOf(recording);
  const proof = annotations(recording, STEP_TOPICS.proof)[0]?.text;
  const finding = proof === undefined ? undefined : findingOfProof(recording, proof);
  const observation = { event: (wrongGet?.get.ok ?? failure).event, name: "Saw", text: detail, isBroken: true };
  const setupMoments = annotations(recording, STEP_TOPICS.staged).map((moment) => ({ ...moment, name: "Staged" }));
  // The viewer draws only the events that a moment refers to. The moments are listed by importance.
  const moments = [
    ...(finding?.steps ?? []),
    // If only the trace showed the failure, the step's own observation merely repeats the proof.
    finding !== undefined && detail === proof ? undefined : observation,
    ...setupMoments.toReversed(),
    ...(wrongGet === undefined ? [] : missedPutMoments(recording, wrongGet)),
  ];
  const exception = exceptionsOf(recording).describeFirst(recording.endedAt);
  const cause = causeOf(recording, {
    kind: "failed-step",
    title: `The step ${rule} failed`,
    proof: exception === undefined ? (proof ?? detail) : `${(proof ?? detail).replace(/\.?$/, ".")} ${exception}`,
    steps: moments.filter((moment) => moment !== undefined).slice(0, STEPS_MAX),
    stderr: crashes(recording)[0]?.stderr,
  });
  const text = annotations(recording, STEP_TOPICS.advice)[0]?.text;
  return [text === undefined ? cause : { ...cause, advice: { text }, text: `${cause.text}\nTo change: ${text}` }];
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
