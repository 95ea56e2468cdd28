// One event as a sentence, for tooltips and for the steps of an explanation.
import type { DeliverEvent, DropEvent, PersistEvent, StateEvent, TraceEvent } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import { messageEndedBy } from "../why/election.ts";
import { messageContents } from "./message-words.ts";
import { partitionWords } from "./partition-words.ts";
import { code, type Phrase, say } from "./phrase.ts";
import { entryNames, requestText, valueText } from "./words.ts";

export function eventText(recording: Recording, number: number): Phrase {
  const event = recording.event(number);
  switch (event.type) {
    case "run":
      return say`the run begins`;
    case "send": {
      const row = recording.messages.rowOf(event.id);
      const isQuiet = row !== undefined && recording.messages.isQuiet.values[row] === 1;
      return say`${event.from} sends ${event.to} ${messageContents(recording, event, { isQuiet })}`;
    }
    case "deliver":
      return say`${event.to} receives ${sentContents(recording, event, number)} from ${event.from}`;
    case "drop":
      return say`${sentContents(recording, event, number)} from ${event.from} to ${event.to} is lost${lossReasonText(event)}`;
    case "client-invoke":
      return say`${event.client} asks for ${code(requestText(event))}`;
    case "client-return": {
      const { client, outcome, value } = event;
      if (outcome === "unknown") return say`${client} gives up: the outcome of its request is unknown`;
      if (outcome === "fail") return say`${client} learns that its request had no effect`;
      return value === undefined
        ? say`${client} gets a response: done`
        : say`${client} gets a response: ${code(valueText(value))}`;
    }
    case "state":
      return stateText(event);
    case "persist":
      return persistText(event);
    case "partition":
      return partitionWords(recording, event, event.at);
    case "heal":
      return say`all links work again`;
    default:
      return otherText(event);
  }
}

/** The reason for a drop, as a continuation of "is lost". */
function lossReasonText({ reason, to }: DropEvent): string {
  switch (reason) {
    case "partition":
      return ": the link is cut";
    case "dead":
      return `: ${to} is down`;
    case "not-ready":
      return `: ${to} is not ready yet`;
    default:
      return "";
  }
}

function sentContents(recording: Recording, event: DeliverEvent | DropEvent, number: number): Phrase {
  const message = messageEndedBy(recording, number);
  if (message === undefined) return say`${code(event.message)}`;
  return messageContents(recording, message.sent, {
    isQuiet: recording.messages.isQuiet.values[message.arrival.row] === 1,
  });
}

function stateText({
  replica,
  role,
  term,
  votedFor,
  leader,
  commitIndex,
  lastApplied,
  log = [],
  why,
}: StateEvent): Phrase {
  const because = why === undefined ? "" : ` (${why})`;
  const inTerm = term === undefined ? "" : ` in term ${term}`;
  if (role === "leader") return say`${replica} becomes the leader${inTerm}${because}`;
  if (role === "candidate") return say`${replica} starts an election${inTerm}${because}`;
  if (role === "pre-candidate") return say`${replica} starts a pre-vote${because}`;
  if (votedFor != null) return say`${replica} votes for ${votedFor}${inTerm}${because}`;
  const appended = log.flatMap((change) => (change.kind === "append" ? change.entries : []));
  if (appended.length > 0) return say`${replica} appends ${entryNames(appended)}`;
  if (role !== undefined) return say`${replica} becomes a ${role}${inTerm}${because}`;
  if (leader != null) return say`${replica} follows ${leader}${because}`;
  if (leader === null) return say`${replica} no longer has a leader${because}`;
  if (commitIndex !== undefined)
    return say`${replica} knows that the entries up to ${commitIndex} are committed${because}`;
  if (lastApplied !== undefined) return say`${replica} has applied the entries up to ${lastApplied}`;
  if (term !== undefined) return say`${replica} enters term ${term}${because}`;
  const compacted = log.findLast((change) => change.kind === "compact");
  if (compacted !== undefined) return say`${replica} replaces its entries up to ${compacted.to} by a snapshot`;
  return say`${replica} changes its log`;
}

function persistText({ replica, phase, lastIndex, detail }: PersistEvent): Phrase {
  switch (phase) {
    case "start":
      return lastIndex === undefined
        ? say`${replica} writes to its disk`
        : say`${replica} writes the entries up to ${lastIndex} to its disk`;
    case "done":
      return say`${replica} completes a disk write`;
    case "failed":
      return say`the disk of ${replica} fails${detail === undefined ? "" : `: ${detail}`}`;
    case "lost":
      return say`${replica} loses its unsynced disk writes`;
  }
}

function otherText(event: TraceEvent): Phrase {
  switch (event.type) {
    case "timer": {
      const { replica, timer, action } = event;
      if (action !== "fire") return say`${replica} ${action === "set" ? "sets" : "stops"} its ${timer} timer`;
      return timer === "check quorum"
        ? say`${replica} loses contact with the majority`
        : say`the ${timer} timer of ${replica} fires`;
    }
    case "kill":
      return say`${event.replica} crashes`;
    case "crash":
      return say`${event.replica} exits: ${event.detail}`;
    case "restart":
      return say`${event.replica} restarts${event.wiped === true ? " with an empty disk" : ""}`;
    case "pause":
      return say`${event.replica} is paused`;
    case "resume":
      return say`${event.replica} resumes`;
    case "clock":
      return say`the clock of ${event.replica} drifts or jumps`;
    case "replica-output":
      return say`${event.replica} prints ${code(event.text)}`;
    case "annotation":
      return say`${event.text}`;
    case "violation":
      return say`a rule is broken: ${event.rule}`;
    default:
      return say`${event.type}`;
  }
}
