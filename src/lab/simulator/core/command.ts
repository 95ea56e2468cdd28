// The commands of the core's key-value store, and their encoding as log entries.
import { decodeAscii, encodeAscii, escapeText, unescapeText } from "../ascii.ts";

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
/** The header holds the low 16 bits of the key. The high bits, if there are any, are the last line of the text. */
const LOW_KEY_BITS = 16;

export function isWriteKind(kind: string): kind is WriteKind {
  return KINDS.some((known) => known === kind);
}

export function encodeCommand({ client, seq, kind, key, value, expected }: CoreCommand): Uint8Array {
  const lines = kind === "cas" ? [value, expected] : [value];
  const highKeyBits = key >> LOW_KEY_BITS;
  if (highKeyBits > 0) lines.push(String(highKeyBits));
  const text = lines.map(escapeText).join("\n");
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
  const [value = "", ...lines] = decodeAscii(bytes.subarray(HEADER_BYTES)).split("\n").map(unescapeText);
  const kind = KINDS[bytes[4] ?? 0] ?? "put";
  const expected = kind === "cas" ? (lines.shift() ?? "") : "";
  const highKeyBits = Number(lines[0] ?? 0);
  const command: CoreCommand = {
    client: bytes[0] ?? 0,
    seq: ((bytes[1] ?? 0) << 16) | ((bytes[2] ?? 0) << 8) | (bytes[3] ?? 0),
    kind,
    key: (highKeyBits << LOW_KEY_BITS) | ((bytes[5] ?? 0) << 8) | (bytes[6] ?? 0),
    value,
    expected,
  };
  decodeCache.set(bytes, command);
  return command;
}
