// Causal chains: from an event back through messages and disk writes to the timer, request or fault that began them.
import type { TraceEvent, TraceNodeId } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import { messageEndedBy } from "./election.ts";

/** A response is attributed to the most recent request within this time. */
const ANSWER_MS_MAX = 1000;

/** Returns an event followed by its chain of causes, with at most `max` events in total. */
export function causalChain(
  recording: Recording,
  number: number,
  { max }: { readonly max: number },
): readonly number[] {
  const chain = [number];
  for (
    let next = directCause(recording, number);
    next !== undefined && chain.length < max;
    next = directCause(recording, next)
  ) {
    chain.push(next);
  }
  return chain;
}

/** The event that made this one happen; undefined where the trace doesn't prove any. */
function directCause(recording: Recording, number: number): number | undefined {
  const event = recording.event(number);
  switch (event.type) {
    case "deliver":
    case "drop":
      return messageEndedBy(recording, number)?.sentEvent;
    case "client-return":
      return lastBefore(recording, number, (each) => isDeliveryTo(each, event.client));
    case "send":
      return triggeringInput(recording, number, event.from) ?? answeredRequest(recording, number);
    case "persist":
      return event.phase === "done" ? writeStart(recording, number) : triggeringInput(recording, number, event.replica);
    case "state":
      return triggeringInput(recording, number, event.replica);
    default:
      return undefined;
  }
}

/**
 * The input that the replica handled just before, at the same time: a delivery, a timer, a finished write or a restart.
 */
function triggeringInput(recording: Recording, number: number, replica: TraceNodeId): number | undefined {
  const { at } = recording.event(number);
  return lastBefore(
    recording,
    number,
    (each) =>
      isDeliveryTo(each, replica) ||
      ("replica" in each &&
        each.replica === replica &&
        ((each.type === "timer" && each.action === "fire") ||
          (each.type === "persist" && each.phase === "done") ||
          each.type === "restart")),
    at,
  );
}

/** The request behind a response, for a replica that doesn't respond immediately. */
function answeredRequest(recording: Recording, number: number): number | undefined {
  const event = recording.event(number);
  if (event.type !== "send") return undefined;
  const isToClient = recording.run?.clients.includes(event.to) ?? false;
  if (!isToClient && !recording.meaningOf(event).isAnswer) return undefined;
  return lastBefore(
    recording,
    number,
    (each) => isDeliveryTo(each, event.from) && each.from === event.to,
    event.at - ANSWER_MS_MAX,
  );
}

/** The beginning of a write to the disk. */
function writeStart(recording: Recording, number: number): number | undefined {
  const done = recording.event(number);
  if (done.type !== "persist") return undefined;
  return lastBefore(
    recording,
    number,
    (each) =>
      each.type === "persist" &&
      each.replica === done.replica &&
      each.phase === "start" &&
      (each.lastIndex === undefined || each.lastIndex === done.lastIndex),
    done.at - ANSWER_MS_MAX,
  );
}

function isDeliveryTo(event: TraceEvent, name: string): event is Extract<TraceEvent, { type: "deliver" }> {
  return event.type === "deliver" && event.to === name;
}

/** The last event before `number` that satisfies `passes`, and is not earlier than `from`. */
function lastBefore(
  recording: Recording,
  number: number,
  passes: (event: TraceEvent) => boolean,
  from = recording.event(number).at,
): number | undefined {
  for (let earlier = number - 1; earlier >= 1; earlier--) {
    const event = recording.event(earlier);
    if (event.at < from) return undefined;
    if (passes(event)) return earlier;
  }
  return undefined;
}
