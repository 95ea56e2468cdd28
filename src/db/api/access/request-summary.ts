// The summary of a request for the access log: keys, names and ids. Every truncation is marked.
import { isUtf8 } from "node:buffer";
import { hash } from "node:crypto";
import { StringDecoder } from "node:string_decoder";

/** An allowlist, so that values, passwords, tokens and future fields stay out of the log. */
const LOGGED_FIELDS: ReadonlySet<string> = new Set([
  "key",
  "rangeEnd",
  "revision",
  "lease",
  "ID",
  "TTL",
  "ttlSeconds",
  "grantTtlSeconds",
  "barrableTtlSeconds",
  "bar",
  "prevKv",
  "startRevision",
  "name",
  "user",
  "role",
  "permType",
  "targetID",
  "memberID",
  "alarm",
  "action",
  "peerURLs",
  "isLearner",
  "noPassword",
]);
/** Fields whose own fields are logged: operations, comparisons, permissions, leader keys, user options. */
const NESTED_FIELDS: ReadonlySet<string> = new Set([
  "compare",
  "success",
  "failure",
  "request",
  "value",
  "perm",
  "leader",
  "options",
]);
const WRITES: ReadonlySet<string> = new Set(["requestPut", "requestDeleteRange"]);
/** The maximum number of elements, over all lists, in a summary that need not be complete. */
const LISTED_MAX = 128;
/** Longer keys and names are truncated to this length. */
const TEXT_BYTES_MAX = 1024;

interface Budget {
  elements: number;
}

/**
 * Summarizes a request. With `isComplete`, every operation is listed, at any depth. Otherwise a list may end with
 * `{"omitted": count}`.
 */
export function summarizeRequest(request: object, { isComplete }: { readonly isComplete: boolean }): object {
  return messageSummary(request, { elements: isComplete ? Number.POSITIVE_INFINITY : LISTED_MAX });
}

/** Whether a transaction has a put or a deletion, in any branch. */
export function hasWrite(message: object): boolean {
  return Object.entries(message).some(([name, field]) => {
    if (name === "case") return WRITES.has(field);
    if (!NESTED_FIELDS.has(name) || !isMessageOrList(field)) return false;
    return Array.isArray(field) ? field.some(hasWrite) : hasWrite(field);
  });
}

function messageSummary(message: object, budget: Budget): object {
  const summary: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(message)) {
    if (name === "case") summary["type"] = field;
    else if (NESTED_FIELDS.has(name) ? isMessageOrList(field) : LOGGED_FIELDS.has(name) && !isDefault(field))
      summary[name] = fieldSummary(field, budget);
  }
  if (!("ttlSeconds" in summary || "barrableTtlSeconds" in summary)) return summary;
  // The key may keep its existing lease, in which case no lease with this ID is ever created.
  const { lease: offeredLease, barrableTtlSeconds, ttlSeconds = barrableTtlSeconds, ...others } = summary;
  return { ...others, ttlSeconds, offeredLease };
}

function fieldSummary(field: unknown, budget: Budget): unknown {
  if (Array.isArray(field)) return listSummary(field, budget);
  if (isMessageOrList(field)) return messageSummary(field, budget);
  if (field instanceof Uint8Array) return textSummary(Buffer.from(field.buffer, field.byteOffset, field.length));
  if (typeof field === "string") return textSummary(Buffer.from(field));
  return typeof field === "bigint" ? `${field}` : field;
}

function listSummary(list: readonly unknown[], budget: Budget): readonly unknown[] {
  const listed = list.slice(0, budget.elements);
  budget.elements -= listed.length;
  const summaries = listed.map((element) => fieldSummary(element, budget));
  return listed.length === list.length ? summaries : [...summaries, { omitted: list.length - listed.length }];
}

/** Truncates long text, and adds a digest to distinguish long keys with the same prefix. */
function textSummary(bytes: Buffer): unknown {
  if (bytes.length <= TEXT_BYTES_MAX) return textOrBase64(bytes);
  // StringDecoder omits a multi-byte character that the truncation has split.
  const prefix = isUtf8(bytes)
    ? new StringDecoder().write(bytes.subarray(0, TEXT_BYTES_MAX))
    : textOrBase64(bytes.subarray(0, TEXT_BYTES_MAX));
  return { prefix, bytes: bytes.length, sha256: hash("sha256", bytes) };
}

function textOrBase64(bytes: Buffer): string | { readonly base64: string } {
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString("base64") };
}

function isMessageOrList(field: unknown): field is object {
  return typeof field === "object" && field !== null && !(field instanceof Uint8Array);
}

function isDefault(field: unknown): boolean {
  return field instanceof Uint8Array ? field.length === 0 : !field;
}
