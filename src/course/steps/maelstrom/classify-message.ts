// Classifies messages between Maelstrom nodes by their type and field names.
import type { JsonValue } from "../../../lab/trace/index.ts";
import { isObject, type JsonObject } from "../../protocol.ts";

/** What a message says about its sender's role and term. */
export interface PeerMessageInfo {
  /** The message type, followed by the types of any wrapped messages. */
  readonly name: string;
  /** "append" and "vote" are requests. "client" is a proxied request, or its answer. */
  readonly kind: "append" | "vote" | "reply" | "client" | "unknown";
  /** The sender's term. A pre-vote has none, because it names a term that no node has entered. */
  readonly term: number | undefined;
  /** Whether it is a reply that reports a success. */
  readonly isSuccess: boolean;
}

type Field = readonly [name: string, value: JsonValue | undefined];

const TYPE_FIELD = /^(?:\w*type|kind|method|rpc|tag)$/i;
const TERM_FIELD = /^(?:cur(?:r|rent)?|leader|candidate)?[-_]?term(?:[-_]?(?:id|num|number))?$/i;
const APPEND_FIELD = /^(?:(?:log[-_]?)?entries|prev(?:ious)?[-_]?(?:log|index|term)\w*|leader[-_]?commit\w*)$/i;
const VOTE_FIELD = /^(?:candidate|last[-_]?log)/i;
const LEADER_FIELD = /^leader(?:[-_]?id)?$/i;
const VERDICT_FIELD = /success|grant|accept|^ok$/i;
/** These fields contain data rather than wrapped messages. */
const DATA_FIELD = /entr|^(?:log|op|operation|command|cmd|value|state|snapshot)$|last|prev/i;

const PRE_VOTE = /pre[-_ ]?vote/i;
const VOTE = /vote|ballot/i;
const APPEND = /append|replicat|heart[-_]?beat|snapshot/i;
const REPLY = /(?:res|resp|response|reply|result|ack|ok|answer|error|granted|voted|appended)(?: |$)/i;
const CLIENT = /\b(?:read|write|cas)\b|forward|proxy|client/i;

const WRAPPERS_MAX = 3;

/** Classifies the body of a message that the node `from` has sent. */
export function classifyMessage(body: JsonObject, from: string): PeerMessageInfo {
  const fields = flattenFields(body);
  const name = messageTypeName(fields);
  const has = (field: RegExp, value: JsonValue) => fields.some((one) => field.test(one[0]) && one[1] === value);
  const term = fields.find(([field, value]) => TERM_FIELD.test(field) && typeof value === "number")?.[1];
  const isPreVote = PRE_VOTE.test(name) || has(PRE_VOTE, true);
  const kind = kindOf(name, fields, { namesItself: has(LEADER_FIELD, from) });
  return {
    name,
    kind,
    term: typeof term === "number" && !isPreVote ? term : undefined,
    isSuccess: kind === "reply" && !VOTE.test(name) && has(VERDICT_FIELD, true),
  };
}

/** The type name takes precedence over the fields, because some nodes send every field in every message. */
function kindOf(name: string, fields: readonly Field[], sender: { namesItself: boolean }): PeerMessageInfo["kind"] {
  const has = (pattern: RegExp) => fields.some(([field]) => pattern.test(field));
  const hasVerdict = fields.some(([field, value]) => VERDICT_FIELD.test(field) && typeof value === "boolean");
  if (REPLY.test(name) || fields.some(([field, value]) => field === "in_reply_to" && Boolean(value))) return "reply";
  if (hasVerdict && !has(APPEND_FIELD) && !has(VOTE_FIELD)) return "reply";
  if (VOTE.test(name)) return "vote";
  if (APPEND.test(name)) return "append";
  if (CLIENT.test(name)) return "client";
  if (has(APPEND_FIELD) !== has(VOTE_FIELD)) return has(VOTE_FIELD) ? "vote" : "append";
  return sender.namesItself && !has(VOTE_FIELD) ? "append" : "unknown";
}

/** The fields of a body, and then those of the messages that it wraps. */
function flattenFields(object: JsonObject, depth = 0): readonly Field[] {
  const own = Object.entries(object);
  if (depth === WRAPPERS_MAX) return own;
  const isWrapper = (field: string) => APPEND.test(field) || !DATA_FIELD.test(field);
  const wrapped = own.flatMap(([field, value]) =>
    value !== undefined && isObject(value) && isWrapper(field) ? flattenFields(value, depth + 1) : [],
  );
  return [...own, ...wrapped];
}

/** A wrapped message has a type of its own, or is named by its field: {"type": "raft", "AppendEntries": {…}}. */
function messageTypeName(fields: readonly Field[]): string {
  const words = fields.flatMap(([field, value]) => {
    if (TYPE_FIELD.test(field) && (typeof value === "string" || typeof value === "number")) return [String(value)];
    return value !== undefined && isObject(value) && (VOTE.test(field) || APPEND.test(field)) ? [field] : [];
  });
  return [...new Set(words)].join(" ") || "message";
}
