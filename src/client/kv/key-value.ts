// Keys, values, ranges and response headers, as programs see them.
//
// Revisions, versions and terms are numbers: they count changes, and 2^53 of them take 285 years at a million per
// second. Ids of leases, members and clusters use all 64 bits, so they are bigints.
import { inspect, types } from "node:util";
import type { ResponseHeader } from "../../protocol/etcd/proto/index.ts";
import { describeArgument, is, isOn, type OptionRules } from "../arguments.ts";

/** A key or a value. Strings are encoded as UTF-8. */
export type Bytes = string | Uint8Array;

/** The header of every response. */
export interface Header {
  readonly clusterId: bigint;
  /** The member that answered. */
  readonly memberId: bigint;
  /** The store's revision when the request was applied. */
  readonly revision: number;
  readonly raftTerm: number;
}

type Counter = "createRevision" | "modRevision" | "version";

/** A key and its value at some revision. */
export class KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The revision that created the key, since it was last deleted. */
  readonly createRevision: number;
  /** The revision that changed it last. */
  readonly modRevision: number;
  /** 1 at creation, and one more with each change. */
  readonly version: number;
  /** 0n: none. */
  readonly lease: bigint;

  /** Takes the fields of another KeyValue, or the API's message. */
  constructor(fields: Pick<KeyValue, "key" | "value" | "lease"> & Record<Counter, number | bigint>) {
    this.key = fields.key;
    this.value = fields.value;
    this.createRevision = Number(fields.createRevision);
    this.modRevision = Number(fields.modRevision);
    this.version = Number(fields.version);
    this.lease = fields.lease;
  }

  /**
   * For JSON.stringify, which cannot write bigints or bytes: key and value as text, the lease's id in decimal. Never
   * throws.
   */
  toJSON(): object {
    return { ...this, key: this.keyText, value: this.text, lease: String(this.lease) };
  }

  /** For console.log, which would show bytes. */
  [inspect.custom](): object {
    const { keyText, text, createRevision, modRevision, version, lease } = this;
    return { keyText, text, createRevision, modRevision, version, lease };
  }

  /** The key as text; bytes that are not UTF-8 become U+FFFD. */
  get keyText(): string {
    return toText(this.key);
  }

  /** The value as text; bytes that are not UTF-8 become U+FFFD. */
  get text(): string {
    return toText(this.value);
  }

  /**
   * The value, parsed as JSON. Nothing checks that it is a `T`.
   * @throws SyntaxError, which names the key, if the value isn't JSON.
   */
  json<T = unknown>(): T {
    try {
      return JSON.parse(this.text);
    } catch (cause) {
      throw new SyntaxError(`the value of ${JSON.stringify(this.keyText)} is not JSON; read it with kv.text`, {
        cause,
      });
    }
  }
}

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder("utf-8", { ignoreBOM: true }); // a byte order mark is part of the text
const NO_BYTES = new Uint8Array(0);
/** As a range's end, it includes all keys from the start on. */
const OPEN_END = Uint8Array.of(0);

/**
 * Throws TypeError for other types, which JavaScript programs may pass: they would be stored as an empty or unintended
 * value.
 */
export function toBytes(bytes: Bytes, role: "key" | "value" = "key"): Uint8Array {
  if (typeof bytes === "string") return ENCODER.encode(bytes);
  if (types.isUint8Array(bytes)) return bytes;
  const hint = role === "value" && isData(bytes) ? "; convert it with JSON.stringify()" : "";
  throw new TypeError(
    `keys and values are strings or Uint8Arrays, but the ${role} is ${describeArgument(bytes)}${hint}`,
  );
}

/** Whether JSON.stringify keeps the value. */
function isData(value: unknown): boolean {
  return ["Object", "Array", "Number", "Boolean"].includes(value?.constructor?.name ?? "");
}

/**
 * A string that distinguishes any two keys, for use in a Map. Decoding as UTF-8 would merge keys that aren't valid
 * text.
 */
export function toMapKey(key: Bytes): string {
  return Buffer.from(toBytes(key)).toString("latin1");
}

export function toText(bytes: Uint8Array): string {
  return DECODER.decode(bytes);
}

/** A header that JSON.stringify can write. */
export class ResultHeader implements Header {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision: number;
  readonly raftTerm: number;

  constructor({ clusterId, memberId, revision, raftTerm }: Header) {
    this.clusterId = clusterId;
    this.memberId = memberId;
    this.revision = revision;
    this.raftTerm = raftTerm;
  }

  /** The ids in decimal. */
  toJSON(): object {
    return { ...this, clusterId: String(this.clusterId), memberId: String(this.memberId) };
  }
}

export function toHeader(header: ResponseHeader | undefined): Header {
  return new ResultHeader({
    clusterId: header?.clusterId ?? 0n,
    memberId: header?.memberId ?? 0n,
    revision: Number(header?.revision ?? 0n),
    raftTerm: Number(header?.raftTerm ?? 0n),
  });
}

/** Extends a key to a range. At most one of the three options may be given. */
export interface KeySelection {
  /** All keys that begin with the key; with the empty key, all keys. */
  readonly prefix?: boolean | undefined;
  /** All keys from the key on; with the empty key, all keys. */
  readonly fromKey?: boolean | undefined;
  /** The exclusive end of the range. */
  readonly rangeEnd?: Bytes | undefined;
}

export const KEY_SELECTION: OptionRules<KeySelection> = {
  prefix: is.plainFlag,
  fromKey: is.plainFlag,
  rangeEnd: is.bytes,
};

/** @internal A range as the API encodes it. An empty end means the key alone. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/**
 * @internal The range that a key and a selection describe. Throws TypeError if the selection has more than one option.
 */
export function keyRange(key: Bytes, selection: KeySelection): KeyRange {
  const [prefix, fromKey] = [isOn(selection.prefix), isOn(selection.fromKey)];
  const { rangeEnd } = selection;
  const hasEnd = rangeEnd !== undefined && rangeEnd !== null;
  const ways = [prefix, fromKey, hasEnd].filter(Boolean).length;
  if (ways > 1) throw new TypeError("prefix, fromKey and rangeEnd exclude each other");
  const begin = toBytes(key);
  if (hasEnd) return { key: begin, rangeEnd: toBytes(rangeEnd) };
  if (!prefix && !fromKey) return { key: begin, rangeEnd: NO_BYTES };
  if (begin.length === 0) return { key: OPEN_END, rangeEnd: OPEN_END };
  return { key: begin, rangeEnd: prefix ? endOfPrefix(begin) : OPEN_END };
}

/** Whether `range` includes the key. */
export function isInRange(key: Uint8Array, range: KeyRange): boolean {
  const order = Buffer.compare(key, range.key);
  if (range.rangeEnd.length === 0) return order === 0;
  return order >= 0 && (Buffer.compare(range.rangeEnd, OPEN_END) === 0 || Buffer.compare(key, range.rangeEnd) < 0);
}

/**
 * The first key after all that start with `prefix`: its last byte below 0xff, incremented. "\0" if there is no such
 * byte.
 */
function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last === -1) return OPEN_END;
  const end = Uint8Array.from(prefix.subarray(0, last + 1)); // a Buffer's own slice would share its bytes
  end[last] = (prefix[last] ?? 0) + 1;
  return end;
}
