// Parses the output lines of a Maelstrom node, and its responses to clients.
import type { JsonValue } from "../../../lab/trace/index.ts";
import { isObject, type JsonObject, locateJsonError, parseJson } from "../../protocol.ts";

/** A message as Maelstrom's protocol defines it. A node that proxies a request may keep the client as `src`. */
export interface Message {
  readonly src: string;
  readonly dest: string;
  readonly body: JsonObject;
  /** Whether the message has the `id` that Maelstrom's network assigns. A proxied message may still have one. */
  readonly hasId: boolean;
}

/** A parsed response. A read of a missing key succeeds with the value "". */
export type Answer =
  | { readonly type: "ok"; readonly value?: string }
  | { readonly type: "fail"; readonly code: number; readonly isDefinite: boolean };

const KEY_DOES_NOT_EXIST = 20;

/** These error codes guarantee that the request has no effect. All others, such as 0 and 13, are indeterminate. */
const DEFINITE_CODES: ReadonlySet<number> = new Set([1, 10, 11, 12, 14, 20, 21, 22, 30]);

const EXCERPT_LENGTH = 80;

/** Parses a line. Returns an error message if the line is invalid. */
export function parseLine(line: string): Message | string {
  const value = parseJson(line);
  if (value === undefined || !isObject(value))
    return `stdout must have one JSON object per line, but has ${describeInvalid(line)}`;
  const { src, dest, body, id } = value;
  if (typeof src !== "string") return `"src" must be a string in ${excerpt(line)}`;
  if (typeof dest !== "string") return `"dest" must be a string in ${excerpt(line)}`;
  if (body === undefined || !isObject(body)) return `"body" must be an object in ${excerpt(line)}`;
  return { src, dest, body, hasId: id !== undefined };
}

/** Parses the response to a read or write. Returns an error message if the response is invalid. */
export function parseAnswer(body: JsonObject, request: "read" | "write"): Answer | string {
  const { type, code, value } = body;
  if (type === "error") {
    if (typeof code !== "number" || !Number.isInteger(code)) return `an error needs an integer "code": ${quoted(body)}`;
    if (request === "read" && code === KEY_DOES_NOT_EXIST) return { type: "ok", value: "" };
    return { type: "fail", code, isDefinite: DEFINITE_CODES.has(code) };
  }
  if (type !== `${request}_ok`) return `a ${request} needs ${request}_ok or error as its response: ${quoted(body)}`;
  if (request === "write") return { type: "ok" };
  if (value === undefined) return `read_ok needs a "value": ${quoted(body)}`;
  // Maelstrom's checker accepts null as the value of a key that was never written.
  return { type: "ok", value: value === null ? "" : JSON.stringify(value) };
}

/** Formats a value as truncated JSON in backticks. */
export function quoted(value: JsonValue): string {
  return excerpt(JSON.stringify(value));
}

/** Quotes a line that is not a JSON object, and says what to change. */
function describeInvalid(line: string): string {
  if (line.trim() === "") return "an empty line. Print your log to stderr";
  const error = line.trimStart().startsWith("{") ? locateJsonError(line) : undefined;
  if (error === undefined) return `the line ${excerpt(line)}. Print your log to stderr`;
  return (
    `a line that is ${error.reason}, in ${excerpt(error.context)}. Print each message as JSON, together with its ` +
    "newline. If several threads print, use a lock"
  );
}

function excerpt(text: string): string {
  const short = text.length > EXCERPT_LENGTH ? `${text.slice(0, EXCERPT_LENGTH)}...` : text;
  return `\`${short.replaceAll("`", "'")}\``;
}
