// Run-time validation of arguments and options, for applications that are not type-checked.
//
// An invalid value throws a TypeError. So does an unknown option, because ignoring one such as `ttl` or `NX` would give
// the call another meaning.
import { types } from "node:util";
import { didYouMean, similarNames } from "../base/index.ts";

/** The values that an argument or an option may have. */
export interface ValueRule {
  /** Describes the valid values in error messages, as in "limit must be <expected>". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  /** If true, the option is omitted from the suggestions in error messages. */
  readonly isInternal?: boolean;
}

/** The id of a lease or a member, or an object with such an `id` property. */
export type Identified = bigint | { readonly id: bigint };

/** A rule for each option of `T`. The compiler rejects a table that lacks one. */
export type OptionRules<T> = { readonly [Name in keyof T]-?: ValueRule };

/** The common rules. Numeric rules also accept bigints and numeric strings, such as environment variables. */
export const is = {
  /** Accepts every value. Use it for an option that is validated later, by the code that reads it. */
  anything: rule("anything", () => true),
  /** A boolean option that accepts anything but a function or a promise. Convert the value with `isOn`. */
  flag: rule("true or false", (value) => typeof value !== "function" && !(value instanceof Promise)),
  /**
   * A stricter `flag` that accepts only explicit spellings of true, for options that are harmful if enabled by mistake.
   * For example, `delete("", { prefix: "users/" })` must not delete all keys.
   */
  plainFlag: rule("true or false", (value) => !isOn(value) || /^(1|true|yes|on)$/i.test(String(value))),
  text: rule("a string", (value) => typeof value === "string"),
  /** A name or a password. Numbers (from YAML) and Buffers (from `readFile`) are accepted and encoded as text. */
  printable: rule("a string", (value) => typeof value === "string" || Number.isFinite(value) || Buffer.isBuffer(value)),
  bytes: rule("a string or a Uint8Array", (value) => typeof value === "string" || types.isUint8Array(value)),
  object: rule("an object", isObject),
  callback: rule("a function", (value) => typeof value === "function"),
  integer: rule("a whole number", (value) => Number.isInteger(numberOf(value))),
  seconds: rule("a number of seconds", (value) => Number.isFinite(numberOf(value))),
  milliseconds: rule("a number of milliseconds", (value) => numberOf(value) >= 0),
  id: rule("a bigint, or an object with the id", (value) => isId(isObject(value) && "id" in value ? value.id : value)),
  // `instanceof` would reject Node's own signals where a test environment such as jsdom replaces the global class.
  signal: rule("an AbortSignal", (value) => isObject(value) && "throwIfAborted" in value),
  oneOf: (...words: readonly string[]): ValueRule =>
    rule(`one of "${words.join('", "')}"`, (value) => words.some((word) => word === value)),
};

/** The options of a method that only takes a signal. */
export const CANCELLABLE = { signal: is.signal };

/** Maps each option to a pattern that matches its names in other libraries. Errors suggest the first match. */
const SYNONYMS = Object.entries({
  endpoints: /^(host|url|server|address|node|port)/i,
  ttlSeconds: /ttl|expir|duration|^(ex|px|maxAge)$/i,
  dialTimeoutMs: /^(dial|connect(ion)?)Timeout/i,
  requestTimeoutMs: /^(request|call|command)?Timeout/i,
  timeoutMs: /timeout|deadline/i,
  signal: /timeout|deadline|abort|retry|wait/i,
  credentials: /^(auth|user|pass)/i,
  user: /name$/i,
  tls: /^(ssl|ca$|cert)/i,
  insecureSkipVerify: /^rejectUnauthorized$/,
  prefix: /^recursive$/,
  dir: /dir|path|folder|location/i,
  startRevision: /^(from|start)?_?rev(ision)?$/i,
});

/** Matches the names under which other libraries take the condition of a write. */
const CONDITION_NAME = /^(when|if|compare|held|nx|xx)$/i;

/** The maximum number of warnings. It bounds their memory and output. */
const WARNINGS_MAX = 1000;
const warned = new Set<string>();
/** The longest value, in characters, that an error message quotes. */
const SHOWN_LENGTH_MAX = 40;

/**
 * Validates an options object, and throws TypeError if it has an invalid or unknown option. Options that are undefined
 * or null count as absent. Callers may pass `false`, 0 or "" for no options, as in `get(key, isDeep && { prefix: true })`.
 * `method` names the caller in messages, for example "client.lock".
 */
export function checkOptions<T extends object>(method: string, options: T, rules: NoInfer<OptionRules<T>>): void {
  if (!options && options !== null) return;
  if (!isOptionsObject(options, rules)) {
    const hint = typeof options === "function" ? "; it takes no callback" : "";
    const names = namesOf(rules).join(", ");
    throw new TypeError(
      `${method}: the options must be an object { ${names} }, not ${describeArgument(options)}${hint}`,
    );
  }
  for (const name of Object.keys(options) as (keyof T & string)[]) {
    if (options[name] === undefined || options[name] === null) continue;
    if (!Object.hasOwn(rules, name)) throw unknownOption(method, name, namesOf(rules));
    checkValue(method, name, options[name], rules[name]);
  }
}

/** Throws TypeError unless the rule accepts the value. */
export function checkValue(method: string, name: string, value: unknown, { accepts, expected }: ValueRule): void {
  if (accepts(value)) return;
  const found = describeArgument(value, name);
  const actual = found === expected ? "an instance of another class with that name" : found;
  throw new TypeError(`${method}: ${name} must be ${expected}, not ${actual}`);
}

/** Validates the options of a method whose only option is `signal`, and returns the signal. */
export function signalOf(
  method: string,
  options: { readonly signal?: AbortSignal | undefined },
): AbortSignal | undefined {
  checkOptions(method, options, CANCELLABLE);
  return options.signal;
}

/** Converts a lease or member argument to its id. Throws TypeError if the argument is not a valid id. */
export function idOf(method: string, name: string, value: Identified): bigint {
  checkValue(method, name, value, is.id);
  return BigInt(isObject(value) ? value.id : value);
}

/** Emits a process warning, unless one with the same subject was emitted before. */
export function warnOnce(subject: string, advice: () => string): void {
  if (warned.has(subject) || warned.size >= WARNINGS_MAX) return;
  warned.add(subject);
  process.emitWarning(subject + advice(), "KeelsonWarning");
}

/** Describes a value on one line, for an error message. For long values and secrets, only the type is shown. */
export function describeArgument(value: unknown, name = ""): string {
  if (typeof value === "function") return "a function";
  if (value === undefined || value === null) return String(value);
  if (isObject(value)) {
    const type = value.constructor?.name || "Object";
    if (type === "Promise") return "a Promise (is an await missing?)";
    const article = /^[AEIO]/.test(type) ? "an" : "a"; // not U, because of "a Uint8Array" and "a URL"
    return `${article} ${type}`;
  }
  const isSecret = /password|credentials|secret/.test(name);
  if (isSecret || String(value).length > SHOWN_LENGTH_MAX) return `a ${typeof value}`;
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}

export function rule(expected: string, accepts: ValueRule["accepts"]): ValueRule {
  return { expected, accepts };
}

/**
 * Extends a rule to accept `false` and "", which result from `limit: isPaged && 10` or an empty environment variable.
 * The code that reads the option must treat both as 0, meaning "not set".
 */
export function orNone({ expected, accepts }: ValueRule): ValueRule {
  return rule(expected, (value) => value === false || value === "" || accepts(value));
}

/** Converts a flag to a boolean by truthiness, except that the strings "", "0", "false", "no" and "off" are false. */
export function isOn(flag: unknown): boolean {
  return typeof flag === "string" ? !/^(|0|false|no|off)$/i.test(flag) : Boolean(flag);
}

/** Copies an iterable object to an array, or wraps a single item in an array. */
export function itemsOf<T>(items: T | Iterable<T>): T[] {
  return isObject(items) && Symbol.iterator in items ? [...items] : [items as T];
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function namesOf(rules: Readonly<Record<string, ValueRule>>): readonly string[] {
  return Object.keys(rules).filter((name) => rules[name]?.isInternal !== true);
}

/** Returns false for a Date, a Map, an array or a signal, but true for an AbortController, which has a `signal`. */
function isOptionsObject(value: unknown, rules: object): boolean {
  if (Object.prototype.toString.call(value) === "[object Object]" || types.isModuleNamespaceObject(value)) return true;
  return isObject(value) && "signal" in value && "signal" in rules;
}

function unknownOption(method: string, name: string, known: readonly string[]): TypeError {
  const subject = `${method}: the unknown option ${JSON.stringify(name)} would be ignored`;
  return new TypeError(subject + adviceOn(name, known));
}

function adviceOn(name: string, known: readonly string[]): string {
  if (name === "id" && known.includes("lease")) return "; pass the lease as an option: { lease }";
  if (CONDITION_NAME.test(name))
    return "; for a conditional write, use client.txn().when(condition).do(operation).commit()";
  return didYouMean(nearestOptions(name, known)) || `; known options: ${known.join(", ") || "none"}`;
}

/**
 * Returns the known options to suggest for the unknown option `name`. It tries synonyms from other libraries, then
 * similar spellings, then substrings ("leaseId" suggests "lease").
 */
function nearestOptions(name: string, known: readonly string[]): readonly string[] {
  for (const [option, pattern] of SYNONYMS) {
    if (known.includes(option) && pattern.test(name)) return [option];
  }
  const similar = similarNames(name, known);
  if (similar.length > 0) return similar;
  // One or two letters would match too many options by chance.
  const contains = (whole: string, part: string) => part.length > 2 && whole.toLowerCase().includes(part.toLowerCase());
  return known.filter((option) => contains(option, name) || contains(name, option));
}

/** Whether the value is a valid id. Unsafe integers are rejected: after rounding, they would be a different id. */
function isId(value: unknown): boolean {
  if (typeof value === "string") return /^(-?\d+|0x[\da-f]+)$/i.test(value);
  return typeof value === "bigint" || Number.isSafeInteger(value);
}

/** Converts a number, a bigint or a numeric string to a number. Returns NaN for any other value. */
function numberOf(value: unknown): number {
  if (typeof value === "string") return value.trim() === "" ? Number.NaN : Number(value);
  return typeof value === "number" || typeof value === "bigint" ? Number(value) : Number.NaN;
}
