// Run-time checks of arguments and options, for programs that no compiler has checked.
//
// A value of the wrong kind is a TypeError. An unknown option is only a warning: programs pass objects that have other
// fields, too.
import { types } from "node:util";
import { didYouMean, similarNames } from "../base/index.ts";

/** The values that an argument or an option may have. */
export interface ValueRule {
  /** Completes "limit must be ...". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  /** Messages don't offer this option. */
  readonly isInternal?: boolean;
}

/** The id of a lease or a member, or an object that has it. */
export type Identified = bigint | { readonly id: bigint };

/** A rule for each option of `T`. The compiler rejects a table that lacks one. */
export type OptionRules<T> = { readonly [Name in keyof T]-?: ValueRule };

/** The common rules. Numbers may be bigints or decimal strings, as environment variables are. */
export const is = {
  /** For a value that is checked where it is used. */
  anything: rule("anything", () => true),
  /** Read it with `isOn`. */
  flag: rule("true or false", (value) => typeof value !== "function" && !(value instanceof Promise)),
  /** A flag that does harm if it is on by mistake: `delete("", { prefix: "users/" })` must not delete all keys. */
  plainFlag: rule("true or false", (value) => !isOn(value) || /^(1|true|yes|on)$/i.test(String(value))),
  text: rule("a string", (value) => typeof value === "string"),
  /** A name or a password. YAML yields numbers, and `readFile` a Buffer; the encoder converts both to text. */
  printable: rule("a string", (value) => typeof value === "string" || Number.isFinite(value) || Buffer.isBuffer(value)),
  bytes: rule("a string or a Uint8Array", (value) => typeof value === "string" || types.isUint8Array(value)),
  object: rule("an object", isObject),
  callback: rule("a function", (value) => typeof value === "function"),
  integer: rule("a whole number", (value) => Number.isInteger(numberOf(value))),
  seconds: rule("a number of seconds", (value) => Number.isFinite(numberOf(value))),
  milliseconds: rule("a number of milliseconds", (value) => numberOf(value) >= 0),
  id: rule("a bigint, or an object with the id", (value) => isId(isObject(value) && "id" in value ? value.id : value)),
  signal: rule("an AbortSignal", (value) => isObject(value) && "aborted" in value),
  oneOf: (...words: readonly string[]): ValueRule =>
    rule(`one of "${words.join('", "')}"`, (value) => words.some((word) => word === value)),
};

/** The options of a method that only takes a signal. */
export const CANCELLABLE = { signal: is.signal };

/** Options, and the names that other libraries have for them. The first match is suggested. */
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
  startRevision: /^(from|start)?_?rev(ision)?$/i,
  do: /^(then|success)$/,
  otherwise: /^(else|failure)$/,
  when: /^(if|compare)$/,
});

/** Limits the memory and the output of a program that passes its data as options. */
const WARNINGS_MAX = 1000;
const warned = new Set<string>();

/**
 * Warns of each unknown option, once per method and name. Throws TypeError if an option has a value of the wrong kind;
 * undefined and null mean that it isn't given. `method` is the name in the messages: "client.lock".
 */
export function checkOptions<T extends object>(method: string, options: T, rules: NoInfer<OptionRules<T>>): void {
  if (!isObject(options) || Array.isArray(options) || options instanceof AbortSignal || options instanceof Promise) {
    const hint = typeof options === "function" ? "; it takes no callback" : "";
    const names = namesOf(rules).join(", ");
    throw new TypeError(
      `${method}: the options must be an object { ${names} }, not ${describeArgument(options)}${hint}`,
    );
  }
  for (const name of Object.keys(options) as (keyof T & string)[]) {
    if (!Object.hasOwn(rules, name)) warnOfOption(method, name, namesOf(rules));
    else if (options[name] !== undefined && options[name] !== null)
      checkValue(method, name, options[name], rules[name]);
  }
}

/**
 * Like `checkOptions`, but a primitive, an array or a signal in the place of the options is ignored, with a warning
 * unless it is falsy. Working programs pass those: `keys.map(client.getKey, client)`,
 * `client.get(key, isDeep && { prefix: true })`.
 */
export function checkLeniently<T extends object>(method: string, options: T, rules: NoInfer<OptionRules<T>>): void {
  const isStray = isObject(options)
    ? Array.isArray(options) || options instanceof AbortSignal
    : options !== null && typeof options !== "function";
  if (!isStray) checkOptions<T>(method, options, rules);
  else if (options) {
    warnOnce(
      `${method}: the argument in the place of the options is ignored`,
      () => `; pass an object { ${namesOf(rules).join(", ")} }`,
    );
  }
}

/** Throws TypeError unless the rule accepts the value. */
export function checkValue(method: string, name: string, value: unknown, { accepts, expected }: ValueRule): void {
  if (!accepts(value))
    throw new TypeError(`${method}: ${name} must be ${expected}, not ${describeArgument(value, name)}`);
}

/** Checks the options of a method that only takes a signal, and returns that. */
export function signalOf(
  method: string,
  options: { readonly signal?: AbortSignal | undefined },
): AbortSignal | undefined {
  checkLeniently(method, options, CANCELLABLE);
  return options.signal;
}

/** Throws TypeError if the value is no id. */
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

/** A value in an error message, on one line. Long strings and the value of a password are left out. */
export function describeArgument(value: unknown, name = ""): string {
  if (typeof value === "function") return "a function";
  if (value === undefined || value === null) return String(value);
  if (isObject(value)) {
    const type = value.constructor?.name || "Object";
    return type === "Promise" ? "a Promise (is an await missing?)" : `${/^[AEIO]/.test(type) ? "an" : "a"} ${type}`;
  }
  if (/password|credentials|secret/.test(name) || String(value).length > 40) return `a ${typeof value}`;
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}

export function rule(expected: string, accepts: ValueRule["accepts"]): ValueRule {
  return { expected, accepts };
}

/**
 * For an option that programs write as `limit: isPaged && 10`, or take from an empty variable. Its reader must take
 * those for 0.
 */
export function orNone({ expected, accepts }: ValueRule): ValueRule {
  return rule(expected, (value) => value === false || value === "" || accepts(value));
}

/** The value of a flag: its truthiness, except for the words with which environment variables say no. */
export function isOn(flag: unknown): boolean {
  return typeof flag === "string" ? !/^(|0|false|no|off)$/i.test(flag) : Boolean(flag);
}

/** The items of an array or another iterable, or the single item that was passed in its place. */
export function itemsOf<T>(items: T | Iterable<T>): T[] {
  return isObject(items) && Symbol.iterator in items ? [...items] : [items as T];
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function namesOf(rules: Readonly<Record<string, ValueRule>>): readonly string[] {
  return Object.keys(rules).filter((name) => rules[name]?.isInternal !== true);
}

function warnOfOption(method: string, name: string, known: readonly string[]): void {
  warnOnce(
    `${method}: the unknown option ${JSON.stringify(name)} is ignored`,
    () => didYouMean(nearestOptions(name, known)) || `; known options: ${known.join(", ") || "none"}`,
  );
}

/** The options that `name` stands for in other libraries, misspells, or overlaps with: "leaseId" contains "lease". */
function nearestOptions(name: string, known: readonly string[]): readonly string[] {
  const [synonym] = SYNONYMS.find(([option, pattern]) => known.includes(option) && pattern.test(name)) ?? [];
  if (synonym !== undefined) return [synonym];
  const similar = similarNames(name, known);
  if (similar.length > 0) return similar;
  const contains = (whole: string, part: string) => part.length > 2 && whole.toLowerCase().includes(part.toLowerCase());
  return known.filter((option) => contains(option, name) || contains(name, option));
}

/** A number above 2^53 has lost digits, so it names another lease or member. */
function isId(value: unknown): boolean {
  if (typeof value === "string") return /^(-?\d+|0x[\da-f]+)$/i.test(value);
  return typeof value === "bigint" || Number.isSafeInteger(value);
}

/** NaN for anything but a number, a bigint or the text of one. */
function numberOf(value: unknown): number {
  if (typeof value === "string") return value.trim() === "" ? Number.NaN : Number(value);
  return typeof value === "number" || typeof value === "bigint" ? Number(value) : Number.NaN;
}
