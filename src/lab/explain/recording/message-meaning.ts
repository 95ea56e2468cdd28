// Classifies a single peer message by its type and field names. dialect.ts refines the result from observed behaviour.

import { ownValue } from "../../../base/index.ts";
import type { JsonValue, SendEvent } from "../../trace/index.ts";

export type MessageKind = "pre-vote" | "vote" | "append" | "snapshot" | "handover" | "read" | "other";

export interface MessageMeaning {
  readonly kind: MessageKind;
  /** True for a response, false for a request. */
  readonly isAnswer: boolean;
  /** Whether a response indicates success, or undefined if that is unknown. */
  readonly isYes: boolean | undefined;
  /** Whether `isYes` is only a guess, which every statement that relies on it must say. */
  readonly isGuess?: boolean;
  readonly term: number | undefined;
}

/** The fields of a message that are not lists, by path: "term", "payload.term". */
export type MessageFields = ReadonlyMap<string, JsonValue>;

const KINDS: readonly (readonly [RegExp, MessageKind])[] = [
  [/pre[-_ ]?(?:vote|elect|candidate)/i, "pre-vote"],
  [/vote|elect|ballot/i, "vote"],
  [/timeout_?now|take_?over|transfer/i, "handover"],
  [/snapshot|store_?chunk/i, "snapshot"],
  [/append|replicate|heart[-_]?beat/i, "append"],
  [/^read/i, "read"],
];
const ANSWER = /(?:response|reply|result|ack|resp|answer|voted|appended|granted)$/i;
const PRE_VOTE = /(?:^|\.)(?:is_?)?pre(?:_?vote)?$/i;
const YES = /grant|success|accept|agree|approve|^(?:ok|yes|true|voted)$/i;
const NO =
  /reject|refus|den[iy]|fail|nack|(?:not?|un|dis)[-_ ]?(?:grant|success|accept|agree|approve)|not[-_ ]?ok|^(?:no|false)$/i;
/** A word such as "alreadyGranted" describes another request. */
const OTHER_REQUEST = /already|before|previously|earlier|other|else/i;
const VERDICT = /(?:^|\.)(?:vote|result|status)$/i;
/** "term", "currentTerm", "payload.term_number"; not "lastLogTerm" or "entry.term". */
const TERM =
  /^(?!.*(?:last|prev|entry|log|conflict))(?:.*\.)?(?:cur+(?:ent)?|leader|candidate|my)?_?term_?(?:id|num|number)?$/i;

type Message = Pick<SendEvent, "message" | "summary" | "term"> & { readonly body?: JsonValue | undefined };

export function classifyMessage({ message, summary, body, term }: Message): MessageMeaning {
  const fields = messageFieldsOf(body);
  const isPreVote = [...fields].some(([name, value]) => value === true && PRE_VOTE.test(name));
  const kind = isPreVote ? "pre-vote" : (KINDS.find(([name]) => name.test(message))?.[1] ?? "other");
  const verdict = verdictIn(fields) ?? verdictOfWord(message);
  const isAnswer = ANSWER.test(message) || verdict !== undefined;
  const isYes = isAnswer ? (verdict ?? verdictOfSummary(summary)) : undefined;
  return { kind, isAnswer, isYes, term: term ?? findInteger(fields, TERM) };
}

export function messageFieldsOf(
  body: JsonValue | undefined,
  prefix = "",
  into = new Map<string, JsonValue>(),
): MessageFields {
  if (typeof body !== "object" || body === null || Array.isArray(body)) return into;
  for (const [name, value] of Object.entries(body)) {
    if (typeof value !== "object" || value === null) into.set(prefix + name, value ?? null);
    else if (prefix === "") messageFieldsOf(value, `${name}.`, into);
  }
  return into;
}

/** The first whole number among the fields with such a name; it may be written as a string. */
function findInteger(fields: MessageFields, name: RegExp): number | undefined {
  for (const [path, value] of fields) if (name.test(path) && /^-?\d{1,15}$/.test(String(value))) return Number(value);
  return undefined;
}

/** One field at the top of a message's body. */
export function fieldOf(body: JsonValue | undefined, name: string): JsonValue | undefined {
  const isObject = typeof body === "object" && body !== null && !Array.isArray(body);
  return isObject ? ownValue(body as Readonly<Record<string, JsonValue>>, name) : undefined;
}

/**
 * Reads success or failure from fields such as `voteGranted: true`, `rejected: false` or `status: "denied"`. Returns
 * undefined if the fields disagree, because one of them is then unused.
 */
function verdictIn(fields: MessageFields): boolean | undefined {
  const verdicts = [...fields].flatMap(([path, value]) => {
    const meansYes = verdictOfWord(path.slice(path.indexOf(".") + 1)) ?? (VERDICT.test(path) || undefined);
    const flag = typeof value === "string" ? verdictOfWord(value) : value;
    return meansYes !== undefined && typeof flag === "boolean" ? [flag === meansYes] : [];
  });
  return new Set(verdicts).size === 1 ? verdicts[0] : undefined;
}

function verdictOfWord(word: string): boolean | undefined {
  if (NO.test(word)) return false;
  return (YES.test(word) && !OTHER_REQUEST.test(word)) || undefined;
}

function verdictOfSummary(summary = ""): boolean | undefined {
  if (/^(?:granted|yes|holds|installed)/.test(summary)) return true;
  return /^(?:refuse|no\b|denied)/.test(summary) ? false : undefined;
}
