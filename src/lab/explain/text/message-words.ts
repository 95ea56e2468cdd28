// The contents of a message as a noun phrase: "a vote", "entries 5 to 7".
import type { SendEvent, TraceNodeId } from "../../trace/index.ts";
import { fieldOf, type MessageMeaning } from "../recording/message-meaning.ts";
import type { Recording } from "../recording/recording.ts";
import { code, type Phrase, say } from "./phrase.ts";
import { count, guessSuffix, requestText } from "./words.ts";

/** Describes a message, for example as "entries 5 to 7". `isQuiet` is true for a heartbeat or a heartbeat response. */
export function messageContents(
  recording: Recording,
  event: SendEvent,
  { isQuiet }: { readonly isQuiet: boolean },
): Phrase {
  const clientText = clientContents(recording, event);
  if (clientText !== undefined) return clientText;
  const { kind, isAnswer, isYes, isGuess = false } = recording.meaningOf(event);
  switch (kind) {
    case "vote":
      if (!isAnswer) return say`a request for a vote`;
      return say`a vote${voteSuffix(isYes)}${guessSuffix(isGuess)}`;
    case "pre-vote":
      if (!isAnswer) return say`a pre-vote request`;
      return say`a pre-vote${voteSuffix(isYes)}`;
    case "handover":
      return say`a leadership transfer request`;
    case "snapshot":
      return isAnswer ? say`a snapshot response` : say`a snapshot chunk`;
    case "append":
      return isAnswer ? appendAnswer(event, { isYes, isGuess }) : appendContents(event, isQuiet);
    case "read":
      return isAnswer ? say`the confirmation of a read` : say`a request to confirm a read`;
    default:
      return say`${code(event.message)}`;
  }
}

function voteSuffix(isYes: boolean | undefined): string {
  if (isYes === undefined) return " response";
  return isYes ? "" : " rejection";
}

function appendContents({ summary = "", body }: SendEvent, isQuiet: boolean): Phrase {
  const { from, to } = /entries (?<from>\d+)\.\.(?<to>\d+)/.exec(summary)?.groups ?? {};
  if (from !== undefined && to !== undefined) return from === to ? say`entry ${from}` : say`entries ${from} to ${to}`;
  const entries = fieldOf(body, "entries");
  if (Array.isArray(entries) && entries.length > 0) return say`${count(entries.length, "entry")}`;
  return isQuiet ? say`a heartbeat` : say`an append without entries`;
}

function appendAnswer(
  { summary = "" }: SendEvent,
  { isYes, isGuess }: Pick<MessageMeaning, "isYes" | "isGuess">,
): Phrase {
  const { index } = /^holds up to (?<index>\d+)/.exec(summary)?.groups ?? {};
  if (index !== undefined) return say`an acknowledgement of the entries up to ${index}`;
  return isYes === false ? say`a rejection (${isGuess ? "a guess" : "log mismatch"})` : say`a response`;
}

/** The contents of a message between a client and a replica; undefined for other messages. */
function clientContents(recording: Recording, event: SendEvent): Phrase | undefined {
  const isClient = (id: TraceNodeId): boolean => recording.run?.clients.includes(id) ?? false;
  const operation = event.operation === undefined ? undefined : recording.operations.of(event.operation)?.invoked;
  if (isClient(event.from)) {
    if (operation === undefined) {
      const [key, value] = [fieldOf(event.body, "key"), fieldOf(event.body, "value")];
      if (typeof key !== "string") return say`${code(event.message)}`;
      return say`${code(requestText({ name: event.message, key, ...(value !== undefined && { value }) }))}`;
    }
    return say`${code(requestText(operation))}`;
  }
  if (!isClient(event.to)) return undefined;
  if (/refused|redirect/.test(`${event.summary} ${event.message}`)) return say`a redirect to another member`;
  return say`a response`;
}
