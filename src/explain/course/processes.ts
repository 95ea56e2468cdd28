// Replicas that crashed or hang, oversized messages, and broken rules of the course's protocol.
import type { Recording } from "../recording.ts";
import { list, seconds } from "../words.ts";
import { Exceptions, type PrintedException } from "./exceptions.ts";
import { type Finding, mostCommon } from "./finding.ts";
import { endOf, isRunning } from "./leadership.ts";

const TOO_LONG = /message too long|EMSGSIZE|message too large/i;
const BAD_JSON = /JSON|unterminated string|unexpected end/i;

/** The smallest receive buffer in common use, and the largest datagram. */
const BUFFER_BYTES = 1024;
const DATAGRAM_BYTES = 65_507;

/** A replica hangs if it ignores so many deliveries, a request among them, until the end of the run. */
const IGNORED_MIN = 20;
const SILENT_MS = 3000;

/** One finding for each exception or way of exiting. */
export function crashes(recording: Recording): readonly Finding[] {
  const exceptions = exceptionsOf(recording);
  const all = recording.lifeEvents.flatMap((change) => {
    const crash = recording.event(change.event);
    const exception = exceptions.near(change);
    return crash.type === "crash"
      ? [{ ...change, why: exception ? describe(exception) : crash.detail, place: exception?.place }]
      : [];
  });
  return [...Map.groupBy(all, ({ place, why }) => place ?? why).values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const { replica, at, event, why } = first;
    const text = `${replica} exited at ${seconds(at)}: ${why}.`;
    const also = others.length === 0 ? "" : ` So did ${list(others.map((one) => one.replica))}.`;
    const received = recording.peers.filter(({ to, arrived }) => to === replica && arrived < event).slice(-IGNORED_MIN);
    const large = BAD_JSON.test(why) ? received.find(({ bytes }) => bytes > BUFFER_BYTES) : undefined;
    return {
      kind: large || TOO_LONG.test(why) ? "oversized-datagram" : "crash",
      title: `${replica} crashed`,
      proof: text + also,
      steps: [{ event, name: "Crash", text, isBroken: true }],
      ...(large && { evidence: `It failed to parse JSON after a message of ${large.bytes} bytes had reached it.` }),
      replicas: [replica],
    };
  });
}

/** A replica printed that a message was too long, or its messages grew to nearly the limit. */
export function oversizedMessages(recording: Recording): Finding | undefined {
  const printed = eventsOf(recording).find(({ it }) => it.type === "replica-output" && TOO_LONG.test(it.text));
  if (printed?.it.type === "replica-output") {
    const { replica, at, text: line } = printed.it;
    const text = `${replica} printed at ${seconds(at)}: ${line.trim()}`;
    const steps = [{ event: printed.event, name: "Too long", text, isBroken: true }];
    return {
      kind: "oversized-datagram",
      title: `${replica} could not send a message`,
      proof: text,
      steps,
      replicas: [replica],
    };
  }
  const large = recording.peers.find(({ bytes }) => bytes > 0.95 * DATAGRAM_BYTES);
  if (large === undefined) return undefined;
  const text = `${large.from} sent ${large.type} of ${large.bytes} bytes at ${seconds(large.at)}.`;
  return {
    kind: "oversized-datagram",
    title: "Messages grew to nearly the size of the largest datagram",
    proof: `${text} A datagram holds ${DATAGRAM_BYTES} bytes.`,
    steps: [{ event: large.event, name: "Large", text, isBroken: true }],
    evidence: "A larger message cannot be sent, and would not appear in the trace.",
  };
}

/** The first replica that kept running, but sent nothing until the end. */
export function silentReplica(recording: Recording): Finding | undefined {
  const events = eventsOf(recording);
  const end = endOf(recording);
  for (const replica of recording.replicas.filter((id) => isRunning(recording, id, end))) {
    const last = events.findLast(({ it }) => it.type === "send" && it.from === replica);
    const ignored = events.slice(last?.event).filter(({ it }) => it.type === "deliver" && it.to === replica);
    const asked = ignored.filter(({ it }) => it.type === "deliver" && !recording.replicas.includes(it.from));
    const at = last?.it.at ?? 0;
    const exception = exceptionsOf(recording).near({ replica, at });
    if (ignored.length < IGNORED_MIN || end - at < SILENT_MS || (asked.length === 0 && !exception)) continue;
    const text = `${replica} sent nothing after ${last ? seconds(at) : "its hello"}, although ${ignored.length} messages reached it.`;
    return {
      kind: "silent-replica",
      title: `${replica} kept running, but fell silent`,
      proof: exception ? `${text} It had printed ${describe(exception)}.` : text,
      steps: [{ event: last?.event ?? 1, name: "Last message", text, isBroken: true }],
      replicas: [replica],
    };
  }
  return undefined;
}

/** The first offence against each rule that the runner or a replica reported. Wrong values and deaths have rules of their own. */
export function protocolViolations(recording: Recording): readonly Finding[] {
  const violations = recording.violations.filter(
    ({ event, violation }) =>
      !["died", "no-replica-left", "redirect-storm"].includes(violation.rule) &&
      !(violation.rule === "correct answers" && recording.event(event - 1).type === "client-return"),
  );
  return [...Map.groupBy(violations, ({ violation }) => violation.rule).values()].flatMap(([first]) => {
    if (first === undefined) return [];
    const { replica, rule, detail, at } = first.violation;
    const text = `At ${seconds(at)}, ${replica ?? "the run"}: ${detail}.`;
    const steps = [{ event: first.event, name: "Rule broken", text, isBroken: true }];
    return {
      kind: "protocol",
      title: `The rule “${rule}” was broken`,
      proof: text,
      steps,
      replicas: replica ? [replica] : [],
    };
  });
}

/** The most frequent type of message between replicas. */
export function messageCount({ peers }: Recording): Finding | undefined {
  const most = mostCommon(peers, ({ type }) => type);
  const example = most[most.length >> 1];
  if (example === undefined) return undefined;
  const empty = most.filter(({ puts, isOpaque }) => puts.length === 0 && !isOpaque).length;
  const text = `${most.length} of them were ${example.type}${example.kind === "append" && !example.isAnswer ? `, and at least ${empty} of those carried no put` : ""}.`;
  const steps = [
    {
      event: example.event,
      name: "Messages",
      text: `${example.from} sent one of ${most.length} messages of type ${example.type}.`,
    },
  ];
  return {
    kind: "too-many-messages",
    title: `The replicas sent ${peers.length} messages to each other`,
    proof: text,
    steps,
  };
}

function eventsOf(recording: Recording) {
  return Array.from({ length: recording.eventCount }, (_, place) => ({
    event: place + 1,
    it: recording.event(place + 1),
  }));
}

function exceptionsOf(recording: Recording): Exceptions {
  const exceptions = new Exceptions();
  for (const { it } of eventsOf(recording)) if (it.type === "replica-output") exceptions.observe(it);
  return exceptions;
}

function describe({ text, place }: PrintedException): string {
  return place === undefined ? text : `${text} (${place})`;
}
