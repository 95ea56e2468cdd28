// The course's wire protocol: one JSON object per datagram, between the replicas and the simulator. The replica and the
// runner both use it.

import { JsonError, parseJsonInput } from "../base/index.ts";
import type { JsonValue } from "../lab/trace/index.ts";

/** A parsed JSON object. */
export type JsonObject = { readonly [field: string]: JsonValue | undefined };

/** Four upper-case hex digits: a replica ("0000", "0001", …) or a client (from "0015" on with five replicas). */
export type CourseAddress = string;

/** The destination of a broadcast. */
export const BROADCAST: CourseAddress = "FFFF";

/** `leader` when no leader is known; the same text as BROADCAST. */
export const NO_LEADER: CourseAddress = "FFFF";

/** The number of clients, which does not depend on the number of replicas. */
const CLIENT_COUNT = 8;

/** An error message quotes this many characters on each side of a syntax error. */
const ERROR_CONTEXT_LENGTH = 36;

/** Fields that every message carries. Messages between replicas may have additional fields and any `type`. */
export interface Envelope {
  readonly src: CourseAddress;
  readonly dst: CourseAddress;
  /** The sender's current leader, or NO_LEADER. */
  readonly leader: CourseAddress;
  readonly type: string;
}

/** A replica's first message. The simulator learns the replica's UDP port from it. */
export interface HelloDatagram extends Envelope {
  readonly type: "hello";
}

/** A client asks for the value of a key. */
export interface GetDatagram extends Envelope {
  readonly type: "get";
  /** The message ID: 16 characters from A-Z and 0-9. Each retry has a new ID. */
  readonly MID: string;
  readonly key: string;
}

/** A client sets the value of a key. */
export interface PutDatagram extends Envelope {
  readonly type: "put";
  readonly MID: string;
  readonly key: string;
  readonly value: string;
}

/** A client request. */
export type RequestDatagram = GetDatagram | PutDatagram;

/** A response to a client: success (with `value` for a get), failure, or a redirect to `leader`. */
export interface AnswerDatagram extends Envelope {
  readonly type: "ok" | "fail" | "redirect";
  readonly MID: string;
  readonly value?: string;
}

/** A unicast or broadcast message between replicas. The protocol specifies only its envelope. */
export type PeerDatagram = Envelope & JsonObject;

/**
 * A classified datagram from a replica. `incorrect` names the rule that it breaks; `warning` names a likely mistake
 * that the original simulator accepts.
 */
export type ParsedDatagram =
  | { readonly kind: "hello"; readonly message: HelloDatagram }
  | { readonly kind: "answer"; readonly message: AnswerDatagram; readonly warning?: string }
  | { readonly kind: "peer"; readonly message: PeerDatagram; readonly warning?: string }
  | { readonly kind: "incorrect"; readonly reason: string };

/** The ids of `count` replicas: "0000", "0001", … */
export function replicaIds(count: number): CourseAddress[] {
  return Array.from({ length: count }, (_, at) => address(at));
}

/** Returns the client IDs for a cluster of the given size. They start at `replicas` + 16. */
export function clientIds(replicas: number): CourseAddress[] {
  return Array.from({ length: CLIENT_COUNT }, (_, at) => address(replicas + 16 + at));
}

/** Whether `value` is a well-formed address: a string of exactly four hex digits. */
export function isAddress(value: unknown): value is CourseAddress {
  return typeof value === "string" && /^[0-9A-Fa-f]{4}$/.test(value);
}

/** Whether `id` identifies a client, given the number of replicas. */
export function isClientId(id: CourseAddress, replicas: number): boolean {
  const number = Number.parseInt(id, 16);
  return number >= replicas + 16 && number < replicas + 16 + CLIENT_COUNT;
}

/** Whether `id` identifies a replica, given the number of replicas. */
export function isReplicaId(id: CourseAddress, replicas: number): boolean {
  return Number.parseInt(id, 16) < replicas;
}

/**
 * Parses and validates a datagram sent by the replica `from`. `replicas` is the cluster size. Never throws: a protocol
 * violation is returned as `incorrect`, with the reason.
 */
export function parseDatagram(
  text: string,
  { from, replicas }: { from: CourseAddress; replicas: number },
): ParsedDatagram {
  const value = parseJson(text) ?? parseJson(withoutPythonNumbers(text));
  if (value !== undefined) return parseMessage(value, { from, replicas });
  const first = firstObject(text);
  if (first === undefined || parseJson(withoutPythonNumbers(first)) === undefined) {
    return incorrect(`not JSON: ${locateJsonError(withoutPythonNumbers(text))?.context ?? excerpt(text)}`);
  }
  const rest = text.slice(first.length).trimStart();
  if (rest.startsWith("{"))
    return incorrect(`two JSON objects in one datagram; send them separately: ${excerpt(text)}`);
  return incorrect(`text after the JSON object: ${excerpt(rest)}`);
}

/** Like parseDatagram, but for an already parsed message from an in-process replica. */
export function parseMessage(
  value: JsonValue,
  { from, replicas }: { from: CourseAddress; replicas: number },
): ParsedDatagram {
  if (!isObject(value)) return incorrect(`not a JSON object: ${excerpt(JSON.stringify(value))}`);
  const envelope = parseEnvelope(value);
  if (typeof envelope === "string") return incorrect(envelope);
  const { src, dst, type } = envelope;
  if (type === "hello") return { kind: "hello", message: { ...envelope, type } };
  const warning = src === from ? undefined : `sent a ${excerpt(type)} with "src" ${src} instead of its own id`;
  if (isClientId(dst, replicas)) return parseAnswer(value, { envelope, warning });
  if (dst !== BROADCAST && !isReplicaId(dst, replicas)) {
    return incorrect(`"dst" is "${dst}", which is neither a replica nor a client`);
  }
  return { kind: "peer", message: { ...value, ...envelope }, ...(warning && { warning }) };
}

function parseEnvelope(value: JsonObject): Envelope | string {
  const { src, dst, leader, type } = value;
  if (!isAddress(src)) return addressError("src", src);
  if (!isAddress(dst)) return addressError("dst", dst);
  if (dst !== dst.toUpperCase()) return `"dst" is "${dst}"; ids are written in upper case`;
  if (!isAddress(leader)) return addressError("leader", leader);
  if (type === undefined) return fieldError("type", type, "a string");
  return { src: src.toUpperCase(), dst, leader: leader.toUpperCase(), type: textOf(type) };
}

function parseAnswer(
  value: JsonObject,
  { envelope, warning }: { envelope: Envelope; warning: string | undefined },
): ParsedDatagram {
  const { type } = envelope;
  const { MID, value: result } = value;
  if (type !== "ok" && type !== "fail" && type !== "redirect") {
    return incorrect(`"type" is "${excerpt(type)}": a client understands only ok, fail and redirect`);
  }
  if (typeof MID !== "string") return incorrect(fieldError("MID", MID, "the request's string"));
  const message: AnswerDatagram = {
    ...envelope,
    type,
    MID,
    ...(type === "ok" && result !== undefined && { value: textOf(result) }),
  };
  return { kind: "answer", message, ...(warning && { warning }) };
}

/**
 * Converts a field to a string. Other types are tolerated: nothing reads the `value` in a put's response, and replicas
 * may use numeric message types.
 */
function textOf(value: JsonValue): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** Parses JSON. Returns undefined if the text is invalid. */
export function parseJson(text: string): JsonValue | undefined {
  try {
    return parseJsonInput(text) as JsonValue;
  } catch {
    return undefined;
  }
}

/** Returns the reason why a text is not JSON, and the text around the error. Returns undefined for valid JSON. */
export function locateJsonError(text: string): { readonly reason: string; readonly context: string } | undefined {
  try {
    parseJsonInput(text);
    return undefined;
  } catch (error) {
    if (!(error instanceof JsonError)) return undefined;
    const start = Math.max(0, error.offset - ERROR_CONTEXT_LENGTH);
    const end = start + 2 * ERROR_CONTEXT_LENGTH;
    const context = `${start > 0 ? "..." : ""}${text.slice(start, end)}${end < text.length ? "..." : ""}`;
    return { reason: error.reason, context };
  }
}

/**
 * Replaces NaN, Infinity and -Infinity with null. Python's json module supports them, although they are not valid JSON.
 * This affects only validation; the datagram is forwarded unchanged.
 */
function withoutPythonNumbers(text: string): string {
  const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\bInfinity\b|\bNaN\b/gs;
  return text.replace(stringOrNumber, (found) => (found.startsWith('"') ? found : "null"));
}

/** Returns the text up to the closing brace of the first object, or undefined if there is no complete object. */
function firstObject(text: string): string | undefined {
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}]/gs)) {
    if (token === "{") depth++;
    if (token === "}" && --depth === 0) return text.slice(0, index + 1);
  }
  return undefined;
}

/** Whether a value is an object other than null or an array. */
export function isObject(value: JsonValue): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function addressError(name: string, value: unknown): string {
  return fieldError(name, value, "a string of 4 hex digits");
}

function fieldError(name: string, value: unknown, expected: string): string {
  if (value === undefined) return `"${name}" is missing; it must be ${expected}`;
  return `"${name}" is ${excerpt(JSON.stringify(value))}; it must be ${expected}`;
}

function incorrect(reason: string): ParsedDatagram {
  return { kind: "incorrect", reason };
}

function excerpt(text: string): string {
  return text.length > 60 ? `${text.slice(0, 57)}...` : text;
}

function address(number: number): CourseAddress {
  return number.toString(16).toUpperCase().padStart(4, "0");
}
