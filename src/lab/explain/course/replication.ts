// Bounds on what a replica can have known, from causality alone.
//
// A leader may acknowledge a put once it knows that a majority has stored it (§5.3), and knowledge travels only in
// messages. A replica counts if a chain of messages that can carry the put leads to it, and any chain leads from there
// to the replica that answers:
//   client → 0000 → 0001 → 0000 → ok     0000 and 0001 can have confirmed the put; 0002 cannot.
// The bound is never too low, so "fewer than a majority" is a proof.
import { ATTEMPTS_MAX, courseNameOf, type RecordedAnswer, type TracedOperation } from "../recording/operations.ts";
import { isAppend, mayCarry } from "../recording/peer-messages.ts";
import { majoritySize } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { count, listText, seconds } from "../text/words.ts";
import type { Moment, RuleFinding } from "./finding.ts";
import { partitionMoment } from "./leadership.ts";

/** An operation with its `ok`. */
export type AnsweredOperation = TracedOperation & { readonly ok: RecordedAnswer };

export function answered({ operations }: Recording, name: "get" | "put"): readonly AnsweredOperation[] {
  return operations.all.filter(
    (each): each is AnsweredOperation => courseNameOf(each) === name && each.ok !== undefined,
  );
}

/**
 * The replicas whose confirmation of the request can have reached the sender of `answer`. A forward pass finds when
 * each replica can first have learned of the request; a backward pass finds its last message that can have influenced
 * the answer.
 */
function possibleConfirmers(recording: Recording, request: TracedOperation, answer: RecordedAnswer): readonly string[] {
  const messages = recording.peersBetween(request.event, answer.event);
  const receivers =
    request.attempts.length === ATTEMPTS_MAX ? recording.replicas : request.attempts.map(({ to }) => to);
  const heard = new Map(receivers.map((replica) => [replica, request.event]));
  for (const message of messages) {
    const { event, from, to, arrived } = message;
    const isCarrier = courseNameOf(request) === "get" || mayCarry(message, request);
    if (isCarrier && event > (heard.get(from) ?? Infinity)) heard.set(to, Math.min(arrived, heard.get(to) ?? Infinity));
  }
  const told = new Map([[answer.from, answer.event]]);
  for (const { event, from, to, arrived } of messages.toReversed()) {
    if (arrived < (told.get(to) ?? 0) && !told.has(from)) told.set(from, event);
  }
  return recording.replicas.filter((id) => id === answer.from || (heard.get(id) ?? Infinity) < (told.get(id) ?? 0));
}

export function isUnconfirmed(recording: Recording, request: TracedOperation, answer: RecordedAnswer): boolean {
  return possibleConfirmers(recording, request, answer).length < majoritySize(recording.replicas.length);
}

/** Puts that were acknowledged before a majority can have confirmed them. `example`: the one to show. */
export function earlyAnswers(recording: Recording, example?: AnsweredOperation): RuleFinding | undefined {
  const puts = answered(recording, "put");
  const early = puts.filter((put) => isUnconfirmed(recording, put, put.ok));
  const put = example ?? early[0];
  if (put === undefined) return undefined;
  const { from, at, event } = put.ok;
  const others = possibleConfirmers(recording, put, put.ok).filter((id) => id !== from);
  const who = others.length === 0 ? "no other replica" : `only ${listText(others)}`;
  const text = `${from} acknowledged the put ${markOf(put)} at ${seconds(at)}, when ${who} can have confirmed it.`;
  const alone = early.filter((each) => possibleConfirmers(recording, each, each.ok).length === 1).length;
  const isUnasked = alone * 3 > puts.length;
  return {
    kind: isUnasked ? "answer-before-commit" : "commit-quorum",
    title: `${from} acknowledged a put before a majority had confirmed it`,
    proof: `${text} ${early.length} of ${puts.length} acknowledged puts had fewer than ${majoritySize(recording.replicas.length)} confirmations, the leader's included.`,
    steps: [partitionMoment(recording, from, at), { event, name: "Too early", text, isBroken: true }],
    ...(!isUnasked && {
      evidence: `Another replica can have confirmed ${puts.length - alone} of the puts, so the leader seems to wait for some.`,
      candidates: ["answer-before-commit"],
    }),
  };
}

/** A message is quoted up to this many characters. */
const QUOTED_MAX = 240;

/** Puts were acknowledged, but no message shows a value, and none can hide the first one. */
export function noReplication(recording: Recording): RuleFinding | undefined {
  const { peers } = recording;
  const puts = answered(recording, "put");
  const [put] = puts;
  if (put === undefined || peers.some((message) => message.puts.length > 0)) return undefined;
  const unreadable = peers.filter(({ isOpaque }) => isOpaque).length;
  if (unreadable > 0 && !isUnsent(recording, put)) return undefined;
  const next = peers.filter((one) => one.from === put.ok.from && one.event > lastSent(put) && !one.isOpaque);
  const example = next.find(isAppend) ?? next[0];
  const send = example && recording.event(example.event);
  const json = send?.type === "send" ? JSON.stringify(send.body) : "";
  const quoted = json.length > QUOTED_MAX ? `${json.slice(0, QUOTED_MAX)}…` : json;
  const text = `After the put ${markOf(put)}, ${put.ok.from} sent ${quoted}.`;
  return {
    kind: "no-replication",
    title: `No message between replicas ${unreadable === 0 ? "contained" : "shows"} the value of a put`,
    proof: `The replicas acknowledged ${count(puts.length, "put")}, and sent each other ${count(peers.length, "message")}.${example ? ` ${text}` : ""}`,
    steps: [putMoment(put), example && { event: example.event, name: "No value", text, isBroken: true }],
    ...(unreadable > 0 && {
      evidence: `The trace has ${count(unreadable, "encoded or abridged message")}, but none within a second of that put.`,
    }),
  };
}

/** A leader that sends puts in batches has sent one within this time. */
const BATCH_MS = 1000;

function isUnsent({ peers }: Recording, put: AnsweredOperation): boolean {
  return !peers.some(
    (one) => one.at > put.invoked.at - BATCH_MS && one.at < put.ok.at + BATCH_MS && mayCarry(one, put),
  );
}

export function putMoment(put: AnsweredOperation): Moment {
  return {
    event: put.ok.event,
    name: "Written",
    text: `${put.ok.from} acknowledged the ${put.invoked.name} ${markOf(put)}.`,
  };
}

export function lastSent({ attempts, event }: TracedOperation): number {
  return attempts.at(-1)?.event ?? event;
}

/** A request as the run's log marks it: by the beginning of its last MID. */
export function markOf({ attempts }: TracedOperation): string {
  return `#${attempts.at(-1)?.mid.slice(0, 4) ?? ""}`;
}
