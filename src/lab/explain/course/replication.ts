// Uses message causality to compute an upper bound on the replicas that may have confirmed a request.
//
// A leader may acknowledge a put once it knows that a majority has stored it (§5.3), and it can learn this only from
// messages. A replica counts if a chain of messages that may contain the put leads to it, and any chain leads from
// there to the replica that responds:
//   client → 0000 → 0001 → 0000 → ok     0000 and 0001 may have confirmed the put; 0002 cannot have.
// Because this is an upper bound, a count below a majority proves a violation.
import { ATTEMPTS_MAX, courseNameOf, type RecordedAnswer, type TracedOperation } from "../recording/operations.ts";
import { isAppend, mayCarry } from "../recording/peer-messages.ts";
import { majoritySize } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { count, listText, seconds } from "../text/words.ts";
import type { Moment, RuleFinding } from "./finding.ts";
import { partitionMoment } from "./leadership.ts";

/** An operation with its `ok`. */
export type AnsweredOperation = TracedOperation & { readonly ok: RecordedAnswer };

export function answeredOperations({ operations }: Recording, name: "get" | "put"): readonly AnsweredOperation[] {
  return operations.all.filter(
    (each): each is AnsweredOperation => courseNameOf(each) === name && each.ok !== undefined,
  );
}

/**
 * Returns the replicas whose confirmation of the request may have reached the sender of `answer`. A forward pass finds
 * the earliest time at which each replica could have learned of the request. A backward pass finds each replica's last
 * message that could have influenced the response.
 */
function possibleConfirmers(recording: Recording, request: TracedOperation, answer: RecordedAnswer): readonly string[] {
  const messages = recording.peersBetween(request.event, answer.event);
  const receivers =
    request.attempts.length === ATTEMPTS_MAX ? recording.replicas : request.attempts.map(({ to }) => to);
  const firstReceipt = new Map(receivers.map((replica) => [replica, request.event]));
  for (const message of messages) {
    const { event, from, to, arrived } = message;
    const isCarrier = courseNameOf(request) === "get" || mayCarry(message, request);
    if (isCarrier && event > (firstReceipt.get(from) ?? Infinity))
      firstReceipt.set(to, Math.min(arrived, firstReceipt.get(to) ?? Infinity));
  }
  const lastRelevantSend = new Map([[answer.from, answer.event]]);
  for (const { event, from, to, arrived } of messages.toReversed()) {
    if (arrived < (lastRelevantSend.get(to) ?? 0) && !lastRelevantSend.has(from)) lastRelevantSend.set(from, event);
  }
  return recording.replicas.filter(
    (id) => id === answer.from || (firstReceipt.get(id) ?? Infinity) < (lastRelevantSend.get(id) ?? 0),
  );
}

export function isUnconfirmed(recording: Recording, request: TracedOperation, answer: RecordedAnswer): boolean {
  return possibleConfirmers(recording, request, answer).length < majoritySize(recording.replicas.length);
}

/** Finds puts that were acknowledged before a majority could have confirmed them. `example` is the put to report. */
export function earlyAnswers(recording: Recording, example?: AnsweredOperation): RuleFinding | undefined {
  const puts = answeredOperations(recording, "put");
  const early = puts.filter((put) => isUnconfirmed(recording, put, put.ok));
  const put = example ?? early[0];
  if (put === undefined) return undefined;
  const { from, at, event } = put.ok;
  const others = possibleConfirmers(recording, put, put.ok).filter((id) => id !== from);
  const who = others.length === 0 ? "no other replica" : `only ${listText(others)}`;
  const text = `${from} acknowledged the put ${requestLabel(put)} at ${seconds(at)}, when ${who} could have confirmed it.`;
  const leaderOnlyCount = early.filter((each) => possibleConfirmers(recording, each, each.ok).length === 1).length;
  const ignoresFollowers = leaderOnlyCount * 3 > puts.length;
  return {
    kind: ignoresFollowers ? "answer-before-commit" : "commit-quorum",
    title: `${from} acknowledged a put before a majority had confirmed it`,
    proof: `${text} ${early.length} of ${puts.length} acknowledged puts had fewer than ${majoritySize(recording.replicas.length)} confirmations, including the leader's.`,
    steps: [partitionMoment(recording, from, at), { event, name: "Too early", text, isBroken: true }],
    ...(!ignoresFollowers && {
      evidence:
        `At least one follower may have confirmed ${puts.length - leaderOnlyCount} of the puts, so the leader seems to wait ` +
        "for confirmations, but for too few.",
      candidates: ["answer-before-commit"],
    }),
  };
}

/** A message is quoted up to this many characters. */
const QUOTED_MAX = 240;

/** Detects that puts were acknowledged, but no message contains a value or could contain the first put encoded. */
export function noReplication(recording: Recording): RuleFinding | undefined {
  const { peers } = recording;
  const puts = answeredOperations(recording, "put");
  const [put] = puts;
  if (put === undefined || peers.some((message) => message.puts.length > 0)) return undefined;
  const unreadable = peers.filter(({ isOpaque }) => isOpaque).length;
  if (unreadable > 0 && !isUnsent(recording, put)) return undefined;
  const next = peers.filter((one) => one.from === put.ok.from && one.event > lastSendEvent(put) && !one.isOpaque);
  const example = next.find(isAppend) ?? next[0];
  const send = example && recording.event(example.event);
  const json = send?.type === "send" ? JSON.stringify(send.body) : "";
  const quoted = json.length > QUOTED_MAX ? `${json.slice(0, QUOTED_MAX)}…` : json;
  const text = `After the put ${requestLabel(put)}, ${put.ok.from} sent ${quoted}.`;
  return {
    kind: "no-replication",
    title: `No message between replicas ${unreadable === 0 ? "contained" : "shows"} the value of a put`,
    proof: `The replicas acknowledged ${count(puts.length, "put")}, and sent each other ${count(peers.length, "message")}.${example ? ` ${text}` : ""}`,
    steps: [putMoment(put), example && { event: example.event, name: "No value", text, isBroken: true }],
    ...(unreadable > 0 && {
      evidence: `The trace has ${count(unreadable, "encoded or truncated message")}, but none within a second of that put.`,
    }),
  };
}

/** A leader that batches puts is assumed to send each batch within this time. */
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
    text: `${put.ok.from} acknowledged the ${put.invoked.name} ${requestLabel(put)}.`,
  };
}

export function lastSendEvent({ attempts, event }: TracedOperation): number {
  return attempts.at(-1)?.event ?? event;
}

/** Returns the label of a request in the run's log, which is a prefix of its last MID. */
export function requestLabel({ attempts }: TracedOperation): string {
  return `#${attempts.at(-1)?.mid.slice(0, 4) ?? ""}`;
}
