// The file formats of `export` and `import`: JSON records with one key each, and the output of `etcdctl get -w json`
// and `consul kv export`.
import { isUtf8 } from "node:buffer";
import { JsonError, printable, splitJsonRecords } from "../../../base/index.ts";
import type { KeyValue } from "../../../client/index.ts";
import { InputError } from "../../../platform/input/index.ts";
import { quote } from "../quoted-text.ts";
import { FAILED_EXPORT_LINE } from "./failed-export.ts";

/** The maximum number of keys in one import, which holds them all in memory. */
export const IMPORT_KEYS_MAX = 2_000_000;

/** A key and its value in the input. */
export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly hasLease: boolean;
  /** True if no key in its etcdctl response has a value. Empty values and --keys-only produce the same output. */
  readonly mayBeKeyOnly?: boolean;
  /** True if Consul stored non-zero flags with the key. They cannot be imported. */
  readonly hasFlags?: boolean;
  /** Counts from 1. */
  readonly line: number;
}

type JsonObject = Readonly<Record<string, unknown>>;

const RECORD_FIELDS = ["key", "value", "key_base64", "value_base64", "lease"];
const RESPONSE_FIELDS = ["header", "kvs", "more", "count"];
const KV_FIELDS = ["key", "value", "lease", "create_revision", "mod_revision", "version"];
const CONSUL_FIELDS = ["key", "flags", "value", "namespace", "partition"];
/** Fields of an item of etcd's "kvs", or of a response of Consul's HTTP API. */
const FOREIGN_FIELDS = ["create_revision", "mod_revision", "version", "Flags"];
/** Cannot match inside a JSON string, where every quote follows a backslash. */
const FIELD_NAME = /[{,]\s*"\w+"\s*:/g;
const CONSUL_ERROR_PREFIX = '"flags" marks a Consul record with a base64 value: ';
const SHOWN_BYTES_MAX = 100;

/** Formats a key as one line of JSON, including the line feed. The line is safe to print on a terminal. */
export function formatRecord({ key, value }: Pick<KeyValue, "key" | "value">): string {
  return `{${formatField("key", key)},${formatField("value", value)}}\n`;
}

/**
 * Parses and validates a whole input. Throws InputError with the line of the first error. If records without "flags"
 * seem to have Consul's base64 values, they are still read as text, and `warn` receives an explanation.
 */
export function parseKeyFile(text: string, warn?: (warning: string) => void): readonly Entry[] {
  if (text.endsWith(FAILED_EXPORT_LINE)) throw new InputError("it is the output of an export that failed");
  const ambiguous: Entry[] = [];
  const entries = new Map<string, Entry>();
  for (const entry of parseEntries(text, ambiguous)) {
    const { key, line } = entry;
    const mapKey = key.toString("latin1");
    const first = entries.get(mapKey);
    if (first !== undefined)
      throw new InputError(`duplicate key ${quoteBriefly(key)}, first seen on line ${first.line}`, { line });
    if (entries.size === IMPORT_KEYS_MAX)
      throw new InputError(`more than ${IMPORT_KEYS_MAX} keys, which is the limit; split the input`, { line });
    entries.set(mapKey, entry);
  }
  const [first] = ambiguous;
  if (first !== undefined && looksEncoded(ambiguous))
    warn?.(
      `the values of ${formatKeyCount(ambiguous.length)}, starting with ${describeEntry(first)}, look like base64, but are imported as text without decoding; if the file was written for Consul, add "flags": 0 to each record, and import it again`,
    );
  return [...entries.values()];
}

/** Identifies an entry in a message: `"config/a" (line 7)`. */
export function describeEntry({ key, line }: Entry): string {
  return `${quoteBriefly(key)} (line ${line})`;
}

/** Returns "1 key" or "2 keys". */
export function formatKeyCount(count: number): string {
  return count === 1 ? "1 key" : `${count} keys`;
}

function formatField(name: string, bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (!isUtf8(buffer)) return `"${name}_base64":"${buffer.toString("base64")}"`;
  return `"${name}":${printable(JSON.stringify(buffer.toString()))}`;
}

/**
 * Whether all values are base64, and at least half of them encode printable text. Words such as "true" and "prod" are
 * valid base64 too, but decode to binary data.
 */
function looksEncoded(entries: readonly Entry[]): boolean {
  let texts = 0;
  for (const { value } of entries) {
    // Consul accepts the line breaks that the base64 command inserts.
    const bytes = decodeBase64(value.toString("latin1").replaceAll(/[\r\n]/g, ""));
    if (bytes === undefined) return false;
    if (bytes.length > 0 && isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(bytes.toString())) texts++;
  }
  return texts >= entries.length / 2;
}

/** Also appends to `ambiguous` the non-empty records that have only "key" and "value", which Consul accepts too. */
function* parseEntries(text: string, ambiguous: Entry[]): Generator<Entry> {
  try {
    for (const { json, line } of splitJsonRecords(text)) {
      const object = atLine(line, () => requireObject(JSON.parse(json)));
      if ("header" in object || "kvs" in object) yield* responseEntries(object, json, line);
      else if ("flags" in object) yield atLine(line, () => consulEntry(object, json, line), CONSUL_ERROR_PREFIX);
      else {
        const entry = atLine(line, () => recordEntry(object, json, line));
        if (object["key"] && object["value"] && !("lease" in object)) ambiguous.push(entry);
        yield entry;
      }
    }
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    const expected = "expected the output of keelson export, etcdctl get -w json or consul kv export";
    throw new InputError(`${error.reason}; ${expected}`, { line: error.line });
  }
}

/** Adds the line and `prefix` to the validation errors of `parse`. */
function atLine<T>(line: number, parse: () => T, prefix = ""): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof InputError ? new InputError(prefix + error.message, { line }) : error;
  }
}

function recordEntry(record: JsonObject, json: string, line: number): Entry {
  checkForeignFields(record);
  checkFields(record, RECORD_FIELDS);
  const key = nonEmptyKey(recordBytes(record, "key"));
  const entry = { key, value: recordBytes(record, "value"), hasLease: hasLease(record), line };
  checkRepeatedFields(record, json);
  return entry;
}

/** Consul exports the key as text, and the value as base64. */
function consulEntry(record: JsonObject, json: string, line: number): Entry {
  checkFields(record, CONSUL_FIELDS);
  if (!Number.isInteger(record["flags"])) throw new InputError('"flags" must be an integer');
  const key = nonEmptyKey(recordBytes(record, "key"));
  const value = record["value"] === null ? Buffer.alloc(0) : base64Field(record, "value");
  checkRepeatedFields(record, json);
  return { key, value, hasLease: false, hasFlags: record["flags"] !== 0, line };
}

/** After a plain "unknown field" error, the user would remove the field, and import base64 as text. */
function checkForeignFields(record: JsonObject): void {
  const name = FOREIGN_FIELDS.find((field) => field in record);
  if (name === undefined) return;
  throw new InputError(
    `unknown field "${name}"; a record from etcd or Consul contains base64, so import the whole output of etcdctl get -w json or consul kv export, or put the encoded data in "key_base64" and "value_base64"`,
  );
}

/** JSON.parse silently keeps the last of two fields with the same name. */
function checkRepeatedFields(record: JsonObject, json: string): void {
  const names = json.match(FIELD_NAME) ?? [];
  if (names.length > Object.keys(record).length) throw new InputError("a field appears twice; remove one");
}

function recordBytes(record: JsonObject, name: "key" | "value"): Buffer {
  const base64Name = `${name}_base64`;
  if (base64Name in record) {
    if (name in record) throw new InputError(`"${name}" and "${base64Name}" are both present; remove one`);
    return base64Field(record, base64Name);
  }
  const text = stringField(record, name);
  if (!text.isWellFormed())
    throw new InputError(`"${name}" has a lone surrogate, which UTF-8 cannot encode; use "${base64Name}" for bytes`);
  return Buffer.from(text);
}

function* responseEntries(response: JsonObject, json: string, firstLine: number): Generator<Entry> {
  const kvs = atLine(firstLine, () => kvsOf(response));
  const mayBeKeyOnly = !kvs.some((kv) => "value" in kv);
  // A valid item has only base64 and numbers, so each opening brace after "kvs" begins the next item.
  let itemStart = json.indexOf('"kvs"');
  let lineFeed = json.indexOf("\n");
  let line = firstLine;
  for (const [index, kv] of kvs.entries()) {
    itemStart = json.indexOf("{", itemStart + 1);
    for (; lineFeed >= 0 && lineFeed < itemStart; line++) lineFeed = json.indexOf("\n", lineFeed + 1);
    yield atLine(line, () => kvEntry(kv, line, { mayBeKeyOnly }), `kvs[${index}]: `);
  }
}

/** Returns the items of an etcdctl response, unless keys are missing from it. */
function kvsOf(response: JsonObject): readonly JsonObject[] {
  checkFields(response, RESPONSE_FIELDS);
  const { kvs = [], more, count } = response;
  if (!Array.isArray(kvs)) throw new InputError('"kvs" must be an array');
  if (more) throw new InputError('the output is incomplete ("more" is true); run etcdctl get without --limit');
  if (count && !("kvs" in response))
    throw new InputError("the output has a count but no keys; run etcdctl get without --count-only");
  return kvs.map(requireObject);
}

function kvEntry(kv: JsonObject, line: number, { mayBeKeyOnly }: { readonly mayBeKeyOnly: boolean }): Entry {
  checkFields(kv, KV_FIELDS);
  const key = nonEmptyKey(base64Field(kv, "key"));
  const value = "value" in kv ? base64Field(kv, "value") : Buffer.alloc(0);
  return { key, value, hasLease: hasLease(kv), mayBeKeyOnly, line };
}

function requireObject(value: unknown): JsonObject {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as JsonObject;
  throw new InputError('expected an object with the fields "key" and "value"');
}

function checkFields(object: JsonObject, allowed: readonly string[]): void {
  const unknown = Object.keys(object).find((name) => !allowed.includes(name));
  if (unknown !== undefined)
    throw new InputError(`unknown field ${quoteBriefly(Buffer.from(unknown))}; allowed: ${allowed.join(", ")}`);
}

function stringField(object: JsonObject, name: string): string {
  const value = object[name];
  if (value === undefined) throw new InputError(`"${name}" is missing`);
  if (typeof value !== "string") throw new InputError(`"${name}" must be a string in double quotes`);
  return value;
}

function base64Field(object: JsonObject, name: string): Buffer {
  const bytes = decodeBase64(stringField(object, name));
  if (bytes === undefined) throw new InputError(`"${name}" is not standard base64 with padding`);
  return bytes;
}

function decodeBase64(text: string): Buffer | undefined {
  const bytes = Buffer.from(text, "base64");
  // Node's decoder ignores invalid characters and truncated groups.
  return bytes.toString("base64") === text ? bytes : undefined;
}

function nonEmptyKey(key: Buffer): Buffer {
  if (key.length === 0) throw new InputError("the key is empty; a key needs at least one byte");
  return key;
}

/** JSON.parse rounds a 64-bit ID, but never to zero. */
function hasLease({ lease = 0 }: JsonObject): boolean {
  const isId = typeof lease === "string" ? /^-?[\da-f]+$/i.test(lease) : Number.isInteger(lease);
  if (!isId) throw new InputError('"lease" must be a lease ID, or 0 for no lease');
  return !/^0+$/.test(String(lease));
}

function quoteBriefly(bytes: Buffer): string {
  return bytes.length > SHOWN_BYTES_MAX ? `${quote(bytes.subarray(0, SHOWN_BYTES_MAX))}...` : quote(bytes);
}
