// The public types for keys, values, key ranges and response headers.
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
  /** The id of the member that sent the response. */
  readonly memberId: bigint;
  /** The store's revision when the request was applied. */
  readonly revision: number;
  readonly raftTerm: number;
}

type NumericField = "createRevision" | "modRevision" | "version";

/** A key and its value at some revision. */
export class KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The revision at which the key was most recently created. */
  readonly createRevision: number;
  /** The revision at which the key was last modified. */
  readonly modRevision: number;
  /** The number of times the key has been written since its creation. A new key has version 1. */
  readonly version: number;
  /** The id of the lease that the key is attached to, or 0n if it has no lease. */
  readonly lease: bigint;

  /** Copies the fields of another KeyValue or of a protobuf KeyValue message. */
  constructor(fields: Pick<KeyValue, "key" | "value" | "lease"> & Record<NumericField, number | bigint>) {
    this.key = fields.key;
    this.value = fields.value;
    this.createRevision = Number(fields.createRevision);
    this.modRevision = Number(fields.modRevision);
    this.version = Number(fields.version);
    this.lease = fields.lease;
  }

  /**
   * Returns the form that JSON.stringify uses. JSON has no bytes or bigints, so the key and value become text, and the
   * lease id becomes a decimal string. Never throws.
   */
  toJSON(): object {
    return { ...this, key: this.keyText, value: this.text, lease: String(this.lease) };
  }

  /** Makes console.log show the key and value as text instead of bytes. */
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
   * Parses the value as JSON. The result is not validated against `T`.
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
/** etcd's special range end "\0", which means that the range has no upper bound. */
const OPEN_END = Uint8Array.of(0);

/**
 * Converts a key or value to bytes. Throws TypeError unless it is a string or a Uint8Array, because any other type
 * would be stored as an empty or unintended value.
 */
export function toBytes(bytes: Bytes, role: "key" | "value" = "key"): Uint8Array {
  if (typeof bytes === "string") return ENCODER.encode(bytes);
  if (types.isUint8Array(bytes)) return bytes;
  const hint = role === "value" && isData(bytes) ? "; convert it with JSON.stringify()" : "";
  throw new TypeError(
    `keys and values are strings or Uint8Arrays, but the ${role} is ${describeArgument(bytes)}${hint}`,
  );
}

/** Whether the value is plain data that JSON.stringify can serialize. */
function isData(value: unknown): boolean {
  return ["Object", "Array", "Number", "Boolean"].includes(value?.constructor?.name ?? "");
}

/**
 * Converts a key to a unique string, for use in a Map. It decodes as Latin-1, because UTF-8 would map different invalid
 * byte sequences to the same string.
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

  /** Returns the header with its ids as decimal strings. */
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
  /** Selects all keys that start with the given key. An empty key selects every key. */
  readonly prefix?: boolean | undefined;
  /** Selects all keys that are greater than or equal to the given key. An empty key selects every key. */
  readonly fromKey?: boolean | undefined;
  /** The exclusive end of the range. */
  readonly rangeEnd?: Bytes | undefined;
}

export const KEY_SELECTION: OptionRules<KeySelection> = {
  prefix: is.plainFlag,
  fromKey: is.plainFlag,
  rangeEnd: is.bytes,
};

/** A key range as the etcd API encodes it. An empty `rangeEnd` selects only `key`. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Converts a key and a selection to a range. Throws TypeError if the selection sets more than one option. */
export function keyRange(key: Bytes, selection: KeySelection): KeyRange {
  const prefix = isOn(selection.prefix);
  const fromKey = isOn(selection.fromKey);
  const { rangeEnd } = selection;
  const hasEnd = rangeEnd !== undefined && rangeEnd !== null;
  const selectorCount = [prefix, fromKey, hasEnd].filter(Boolean).length;
  if (selectorCount > 1) throw new TypeError("prefix, fromKey and rangeEnd are mutually exclusive");
  const begin = toBytes(key);
  if (hasEnd) return { key: begin, rangeEnd: toBytes(rangeEnd) };
  if (!prefix && !fromKey) return { key: begin, rangeEnd: NO_BYTES };
  // etcd encodes "all keys" with "\0" as both the key and the range end.
  if (begin.length === 0) return { key: OPEN_END, rangeEnd: OPEN_END };
  return { key: begin, rangeEnd: prefix ? endOfPrefix(begin) : OPEN_END };
}

/** Whether `range` includes the key. */
export function isInRange(key: Uint8Array, range: KeyRange): boolean {
  const order = Buffer.compare(key, range.key);
  if (range.rangeEnd.length === 0) return order === 0;
  if (order < 0) return false;
  const isUnbounded = Buffer.compare(range.rangeEnd, OPEN_END) === 0;
  return isUnbounded || Buffer.compare(key, range.rangeEnd) < 0;
}

/**
 * Returns the exclusive end of the range of keys that start with `prefix`, by dropping trailing 0xff bytes and
 * incrementing the last remaining byte. Returns OPEN_END if all bytes are 0xff.
 */
function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last === -1) return OPEN_END;
  const end = Uint8Array.from(prefix.subarray(0, last + 1)); // a Buffer's own slice would share its bytes
  end[last] = (prefix[last] ?? 0) + 1;
  return end;
}
