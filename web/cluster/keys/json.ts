// Token-based JSON formatting that preserves the original text. JSON.parse would round numbers, drop duplicate names
// and reorder numeric names.
import { type Bytes, textOf } from "../bytes.ts";

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^ \t\r\n{}[\],:]+/g;
/** Nesting is limited because the total indentation grows quadratically with the depth. */
const DEPTH_MAX = 32;

/**
 * Pretty-prints a JSON object or array, changing only the white space between tokens. Returns undefined for other
 * values, or if the nesting is too deep.
 */
export function indentedJson(value: Bytes): Bytes | undefined {
  const tokens = tokenize(value);
  if (tokens === undefined) return undefined;
  let [written, depth, previous] = ["", 0, ""];
  for (const token of tokens) {
    if (closes(token)) depth--;
    if (opens(previous) !== closes(token) || previous === ",") written += `\n${"  ".repeat(depth)}`;
    written += token === ":" ? ": " : token;
    if (opens(token) && ++depth > DEPTH_MAX) return undefined;
    previous = token;
  }
  return written;
}

/**
 * Flattens a JSON object into a map from dotted paths to values, treating arrays as leaves. Returns undefined if the
 * value is not an object, is nested too deeply, or has a duplicate path.
 */
export function flattenJson(value: Bytes): ReadonlyMap<Bytes, Bytes> | undefined {
  const tokens = tokenize(value);
  if (tokens?.[0] !== "{") return undefined;
  const fields = new Map<Bytes, Bytes>();
  const path: Bytes[] = [];
  for (let at = 1; at < tokens.length; at++) {
    const token = tokens[at] ?? "";
    if (token === "}") path.pop();
    if (token === "}" || token === ",") continue;
    const [name, start] = [token.slice(1, -1), at + 2];
    if (tokens[start] === "{" && tokens[start + 1] !== "}") {
      if (path.push(name) > DEPTH_MAX) return undefined;
      at = start;
      continue;
    }
    const field = [...path, name].join(".");
    if (fields.has(field)) return undefined;
    at = valueEndIndex(tokens, start);
    fields.set(field, tokens.slice(start, at + 1).join(""));
  }
  return fields;
}

/** Whether a client can parse the value as JSON. It needs no decoding, because JSON's syntax is all ASCII. */
export function isJson(value: Bytes): boolean {
  try {
    JSON.parse(value);
    return true;
  } catch {
    return false;
  }
}

function tokenize(value: Bytes): readonly Bytes[] | undefined {
  if (!/^\s*[[{]/.test(value)) return undefined;
  if (textOf(value) === undefined || !isJson(value)) return undefined;
  return value.match(TOKEN) ?? undefined;
}

function valueEndIndex(tokens: readonly Bytes[], start: number): number {
  for (let [at, depth] = [start, 0]; ; at++) {
    depth += Number(opens(tokens[at])) - Number(closes(tokens[at]));
    if (depth === 0) return at;
  }
}

const opens = (token: Bytes | undefined): boolean => token === "{" || token === "[";
const closes = (token: Bytes | undefined): boolean => token === "}" || token === "]";
