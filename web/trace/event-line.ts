// One-line descriptions of events and messages, for tooltips, stepping, labels and screen readers.
import {
  guessSuffix,
  isRoutine,
  type Messages,
  narrate,
  type Phrase,
  plainText,
  type Recording,
} from "../../src/lab/explain/index.ts";
import type { DropEvent, ProbeEvent, SendEvent, StateEvent, TraceEvent } from "../../src/lab/trace/index.ts";

const DROP_TEXTS: Readonly<Record<string, string>> = {
  loss: "lost in transit",
  partition: "lost: the link is cut",
  dead: "lost: the receiver is down",
  "not-ready": "lost: the receiver isn't ready yet",
  overflow: "lost: the queue is full",
  malformed: "ignored: malformed",
  aimed: "lost: dropped by an injected fault",
};

/** Describes an event, such as "n3 → n1: RequestVote, last 52/5". */
export function describeEvent(recording: Recording, number: number): Phrase {
  const event = recording.event(number);
  switch (event.type) {
    case "run":
      return ["The run begins"];
    case "send":
      return [`${event.from} → ${event.to}: `, { strong: event.message }, summaryOf(event)];
    case "deliver":
      return [
        `${event.to} receives `,
        { strong: event.message },
        ` from ${event.from}`,
        summaryOf(recording.sendOf(recording.messages.rowOf(event.id))),
      ];
    case "drop":
      return [`${event.from} → ${event.to}: `, { strong: event.message }, ` ${describeDrop(event)}`];
    case "state":
      return stateLine(event);
    case "timer":
      return [`${event.replica}: ${event.timer} timer ${event.action === "fire" ? "fires" : event.action}`];
    case "persist":
      return [
        `${event.replica}: disk ${event.phase}${event.lastIndex === undefined ? "" : `, entries up to ${event.lastIndex}`}`,
      ];
    case "replica-output":
      return [`${event.replica} prints `, { code: event.text }];
    case "annotation":
      return [event.replica === undefined ? event.text : `${event.replica}: ${event.text}`];
    case "violation":
      return [{ strong: `Rule broken: ${event.rule}` }];
    case "probe":
      return ["Probe after the run, ", ...probeLine(event)];
    case "verdict":
      return [`The run ${event.passed ? "passed" : "failed"}`];
    default:
      return narrate(recording, { from: number, to: number })[0]?.text ?? [event.type];
  }
}

/** The row of the message that an event sends, delivers or drops. */
export function messageRowAt(recording: Recording, number: number): number | undefined {
  const event = recording.event(number);
  if (event.type !== "send" && event.type !== "deliver" && event.type !== "drop") return undefined;
  const { ended } = recording.messages;
  // Each copy of a duplicated message has a row of its own.
  return event.type === "send" ? recording.messages.rowOf(event.id) : rowEndedBy(ended, number);
}

function rowEndedBy(ended: Messages["ended"], number: number): number | undefined {
  const row = ended.values.indexOf(number);
  return row < 0 ? undefined : row;
}

function summaryOf(event: SendEvent | undefined): string {
  return event?.summary === undefined ? "" : `, ${event.summary}`;
}

export function describeDrop({ reason, detail }: DropEvent): string {
  return `${DROP_TEXTS[reason] ?? `lost: ${reason}`}${detail === undefined ? "" : ` (${detail})`}`;
}

function stateLine({ replica, role, term, log, commitIndex, lastApplied, why }: StateEvent): Phrase {
  const last = log?.flatMap((change) => (change.kind === "append" ? change.entries : [])).at(-1);
  const changes = [
    role,
    term === undefined ? undefined : `term ${term}`,
    last === undefined ? undefined : `log up to ${last.index}`,
    commitIndex === undefined ? undefined : `committed up to ${commitIndex}`,
    lastApplied === undefined ? undefined : `applied up to ${lastApplied}`,
  ].filter((one) => one !== undefined);
  return [`${replica}: ${changes.length === 0 ? "state" : changes.join(", ")}${why === undefined ? "" : ` (${why})`}`];
}

/** Whether stepping stops at an event: not at heartbeats, timers that are only set, and a leader's bookkeeping. */
export function isSteppingStop(recording: Recording, number: number): boolean {
  const event = recording.event(number);
  switch (event.type) {
    case "send":
    case "deliver":
    case "drop": {
      const row = recording.messages.rowOf(event.id);
      return row === undefined || recording.messages.isQuiet.values[row] === 0;
    }
    case "state":
      // Skip the course runner's guesses about the leader. They are not replica actions, and may contradict the lanes.
      return !isRoutine(event) && (event.role === undefined || !recording.isInferred(event.replica));
    default:
      return !isRoutine(event);
  }
}

/** Whether an event concerns a member or client. */
export function isAbout(event: TraceEvent, name: string): boolean {
  if ("from" in event) return event.from === name || event.to === name;
  return ("replica" in event && event.replica === name) || ("client" in event && event.client === name);
}

/** Characters of a message's type that fit beside an arrow. */
const LABEL_MAX = 24;

/** Returns an arrow's label: the message type, plus the result for a response, as in "RequestVoteResponse: yes". */
export function arrowLabel(recording: Recording, row: number): string {
  const send = recording.sendOf(row);
  if (send === undefined) return "";
  const { isYes, isGuess } = recording.meaningOf(send);
  const type = send.message.length <= LABEL_MAX ? send.message : `${send.message.slice(0, LABEL_MAX - 1)}…`;
  const isBetweenReplicas = [send.from, send.to].every((name) => recording.replicas.includes(name));
  return isYes === undefined || !isBetweenReplicas ? type : `${type}: ${isYes ? "yes" : "no"}${guessSuffix(isGuess)}`;
}

/** Describes a probe's result, such as "K: 0003 returned the last acknowledged value." */
export function probeLine({ key, outcome, replica, value = "", acknowledged }: ProbeEvent): Phrase {
  if (outcome === "unanswered") return [{ code: key }, ": no response."];
  const returned = [{ code: key }, `: ${replica ?? "a replica"} returned `];
  if (value === acknowledged) return [...returned, "the last acknowledged value."];
  const other = acknowledged === undefined ? [] : [", not ", { code: acknowledged }];
  return [...returned, value === "" ? "nothing" : { code: value }, ...other, "."];
}

export function plainLine(recording: Recording, number: number): string {
  return plainText(describeEvent(recording, number));
}
