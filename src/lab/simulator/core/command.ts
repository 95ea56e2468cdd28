// The commands of the core's key-value store, and their encoding as log entries.
import { decodeAscii, encodeAscii } from "../ascii.ts";

/** The kinds of writes. */
export type WriteKind = "put" | "append" | "cas";

/** One write of one client's session. */
export interface CoreCommand {
  readonly client: number;
  /** Increases with every operation of the client. A retry reuses the number. */
  readonly seq: number;
  readonly kind: WriteKind;
  readonly key: number;
  /** The value to put or append, or the new value of a cas. */
  readonly value: string;
  readonly expected: string;
}

const KINDS: readonly WriteKind[] = ["put", "append", "cas"];
const HEADER_BYTES = 7;
const KEY_MAX = 0xffff;

export function isWriteKind(kind: string): kind is WriteKind {
  return KINDS.some((known) => known === kind);
}

/**
 * Names the field of a write that the core cannot store, and its allowed values. Returns undefined for a valid write.
 * A line break separates the two values of a cas.
 */
export function encodingProblem({
  kind,
  key,
  value,
  expected,
}: Omit<CoreCommand, "client" | "seq">): string | undefined {
  const beyondLatin1 = /[\u0100-\uffff]/;
  if (key > KEY_MAX) return `key: must be a whole number from 0 to ${KEY_MAX}`;
  if (beyondLatin1.test(value)) return "value: must contain only Latin-1 characters";
  if (kind === "cas" && beyondLatin1.test(expected)) return "expected: must contain only Latin-1 characters";
  if (kind === "cas" && value.includes("\n")) return "value: must not contain a line break in a cas";
  return undefined;
}

export function encodeCommand({ client, seq, kind, key, value, expected }: CoreCommand): Uint8Array {
  const text = kind === "cas" ? `${value}\n${expected}` : value;
  const bytes = new Uint8Array(HEADER_BYTES + text.length);
  bytes[0] = client;
  bytes[1] = seq >> 16;
  bytes[2] = (seq >> 8) & 0xff;
  bytes[3] = seq & 0xff;
  bytes[4] = KINDS.indexOf(kind);
  bytes[5] = key >> 8;
  bytes[6] = key & 0xff;
  bytes.set(encodeAscii(text), HEADER_BYTES);
  return bytes;
}

/** The simulated replicas share their entries' arrays, so most commands are decoded only once. */
const decodeCache = new WeakMap<Uint8Array, CoreCommand>();

export function decodeCommand(bytes: Uint8Array): CoreCommand {
  const known = decodeCache.get(bytes);
  if (known !== undefined) return known;
  const text = decodeAscii(bytes.subarray(HEADER_BYTES));
  const kind = KINDS[bytes[4] ?? 0] ?? "put";
  const end = kind === "cas" ? text.indexOf("\n") : text.length;
  const command: CoreCommand = {
    client: bytes[0] ?? 0,
    seq: ((bytes[1] ?? 0) << 16) | ((bytes[2] ?? 0) << 8) | (bytes[3] ?? 0),
    kind,
    key: ((bytes[5] ?? 0) << 8) | (bytes[6] ?? 0),
    value: text.slice(0, end),
    expected: text.slice(end + 1),
  };
  decodeCache.set(bytes, command);
  return command;
}
