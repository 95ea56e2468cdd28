// The rules for header fields (RFC 9113, §8.2 and §8.3). A message that breaks them is malformed, and its stream is
// reset.
import type { HeaderField } from "./hpack/static-table.ts";

/** A received header field with its classification. */
export interface ReceivedField extends HeaderField {
  /** One of KIND. It is cached here, because most fields are reused from the HPACK table many times. */
  readonly kind: number;
}

/** Header field kinds, as bit flags. */
export const KIND = {
  method: 1,
  scheme: 2,
  path: 4,
  authority: 8,
  /** `:status`, which only responses have. */
  status: 16,
  regular: 32,
  contentLength: 64,
  /** A field that is not allowed in any message. */
  malformed: 128,
} as const;

const PSEUDO_KINDS: ReadonlyMap<string, number> = new Map([
  [":method", KIND.method],
  [":scheme", KIND.scheme],
  [":path", KIND.path],
  [":authority", KIND.authority],
  [":status", KIND.status],
]);
const REQUIRED = KIND.method | KIND.scheme | KIND.path;
/** Visible ASCII without upper case, and without the colon that begins the names of pseudo-header fields. */
const NAME = /^[!-9;-@[-~]+$/;
const FORBIDDEN_IN_VALUES = /[\0\r\n]/;
/** §8.2.2: connection-specific HTTP/1.1 fields, which HTTP/2 forbids. */
export const CONNECTION_FIELDS: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);

export function receivedField(name: string, value: string): ReceivedField {
  return { name, value, kind: isValidValue(value) ? kindOf(name, value) : KIND.malformed };
}

/** §8.2.1: a valid value has no leading or trailing white space, and no NUL, CR or LF. */
function isValidValue(value: string): boolean {
  return !(
    isSpace(value.charCodeAt(0)) ||
    isSpace(value.charCodeAt(value.length - 1)) ||
    FORBIDDEN_IN_VALUES.test(value)
  );
}

function isSpace(character: number): boolean {
  return character === 0x20 || character === 0x09;
}

function kindOf(name: string, value: string): number {
  if (name.startsWith(":")) {
    const kind = PSEUDO_KINDS.get(name) ?? KIND.malformed;
    return (kind & REQUIRED) !== 0 && value === "" ? KIND.malformed : kind;
  }
  if (name === "content-length") return KIND.contentLength;
  const isAllowed = NAME.test(name) && !CONNECTION_FIELDS.has(name) && (name !== "te" || value === "trailers");
  return isAllowed ? KIND.regular : KIND.malformed;
}

/**
 * §8.3: pseudo-header fields come first, each once, and none of the required ones is missing. CONNECT, which has no
 * path (§8.5), is not supported.
 */
export function isValidRequest(fields: readonly ReceivedField[]): boolean {
  let present = 0;
  for (const { kind } of fields) {
    if (kind < KIND.regular && (present >= KIND.regular || (present & kind) !== 0)) return false;
    present |= kind;
  }
  return (present & (REQUIRED | KIND.status | KIND.malformed)) === REQUIRED;
}

/** §8.1: trailers have no pseudo-header fields. */
export function areValidTrailers(fields: readonly ReceivedField[]): boolean {
  return fields.every(({ kind }) => kind === KIND.regular || kind === KIND.contentLength);
}

/** Returns the declared body length, undefined if there is none, or NaN if it is malformed or contradictory. */
export function contentLength(fields: readonly ReceivedField[]): number | undefined {
  let length: number | undefined;
  for (const { kind, value } of fields) {
    if (kind !== KIND.contentLength) continue;
    const next = /^\d+$/.test(value) ? Number(value) : Number.NaN;
    length = length === undefined || length === next ? next : Number.NaN;
  }
  return length;
}
