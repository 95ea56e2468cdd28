// Formats the arguments and results of client calls for failure reports.
import { inspect, types } from "node:util";
import type { Client, Counter, KeyValue, Operation, TxnResult, WatchedChange } from "../../client/index.ts";

type Results = {
  [Name in keyof Client as Client[Name] extends (...args: never[]) => unknown ? Name : never]: Client[Name] extends (
    ...args: never[]
  ) => infer Result
    ? Awaited<Result>
    : never;
};
type Stream = { [Name in keyof Results]: Results[Name] extends AsyncIterable<unknown> ? Name : never }[keyof Results];
/** The methods that do not appear in reports. A `txn` is reported by its `commit`. */
type Unreported = "txn" | "close" | typeof Symbol.asyncDispose;

/** These two types cause a compile error if a new client method has no formatter. */
type ResultTexts = { [Name in Exclude<keyof Results, Stream | Unreported>]: (result: Results[Name]) => string };
type ItemTexts = { [Name in Stream]: (item: Results[Name] extends AsyncIterable<infer Item> ? Item : never) => string };

const VALUE_LENGTH_MAX = 64;
const ITEMS_MAX = 3;
const ONE_LINE = { depth: 2, maxArrayLength: 8, breakLength: Infinity, compact: true };

export function valueText(value: unknown): string {
  const plain = types.isUint8Array(value) ? Buffer.from(value).toString() : value;
  if (typeof plain !== "string") return shortened(inspect(plain, ONE_LINE).replaceAll(/\n\s*/g, " "));
  const quoted = JSON.stringify(shortened(plain));
  return plain.includes('"') ? `'${quoted.slice(1, -1).replaceAll('\\"', '"')}'` : quoted;
}

/** Keeps both ends, because lists grow at their end. */
function shortened(text: string): string {
  const half = VALUE_LENGTH_MAX / 2;
  return text.length <= VALUE_LENGTH_MAX ? text : `${text.slice(0, half)}…${text.slice(-half)}`;
}

export function listText<Item>(items: readonly Item[], textOf: (item: Item) => string): string {
  const more = items.length > ITEMS_MAX ? ` and ${items.length - ITEMS_MAX} more` : "";
  return items.slice(0, ITEMS_MAX).map(textOf).join(", ") + more;
}

/** `put "a" = "1" (ttlSeconds 5)` */
export function clientCallText(method: string, args: readonly unknown[]): string {
  const values = args.filter((arg) => (arg !== undefined && Object(arg) !== arg) || types.isUint8Array(arg));
  const options = Object.entries(optionsIn(args)).flatMap(([name, value]) => {
    if (value === true) return name;
    return typeof value === "number" ? `${name} ${value}` : [];
  });
  return (
    `${method} ${values.map(valueText).join(" = ")}`.trim() + (options.length > 0 ? ` (${options.join(", ")})` : "")
  );
}

/** The options among the arguments of a client's method. */
export function optionsIn(args: readonly unknown[]): Readonly<Record<string, unknown>> {
  return Object(args.slice(1).findLast((arg) => typeof arg === "object" && !types.isUint8Array(arg)));
}

/** `[put "a" = "1", delete "b"]`. The operations haven't been checked yet. */
export function operationsText(operations: readonly (Operation | undefined)[]): string {
  const names = { requestPut: "put", requestRange: "get", requestDeleteRange: "delete" };
  const textOf = ({ request }: Operation): string => {
    if (request?.case === undefined || request.case === "requestTxn") return "txn";
    const { key, value } = Object(request.value);
    return clientCallText(names[request.case], [key, value]);
  };
  return `[${listText(operations.flat(), (operation) => textOf(operation ?? {}))}]`;
}

function kvText({ key, value }: KeyValue): string {
  return `${valueText(key)} = ${valueText(value)}`;
}

function changeText({ events }: WatchedChange): string {
  const text = listText(events, ({ type, kv }) => (type === "put" ? kvText(kv) : `${valueText(kv.key)} deleted`));
  return text || "progress";
}

const valueOrNothing = (kv: KeyValue | undefined): string => (kv === undefined ? "nothing" : valueText(kv.value));
export const okText = (): string => "ok";

/** Result formatters for the client methods that return a promise. */
export const RESULT_TEXTS = {
  put: okText,
  get: ({ kvs: [first], count }) => (count === 1 && first ? kvText(first) : `${count} keys`),
  getKey: valueOrNothing,
  delete: ({ deleted }) => `deleted ${deleted}`,
  update: valueOrNothing,
  increment: (result: number | Counter) => String(typeof result === "number" ? result : result.value),
  transaction: okText,
  compact: okText,
  lease: okText,
  grantLease: okText,
  revokeLease: okText,
  leaseTime: ({ ttlSeconds }) => `${ttlSeconds} s`,
  leases: ({ length }) => `${length} leases`,
  lock: okText,
  tryLock: (result) => (result === undefined ? "undefined" : "ok"),
  lockHolder: (found) => (found === undefined ? "nobody" : valueText(found.holder)),
  campaign: okText,
  leader: valueOrNothing,
  once: ({ ran }) => (ran ? "ran" : "skipped"),
  elect: okText,
  live: ({ size }) => `${size} keys`,
} satisfies ResultTexts;

/** Item formatters for the client methods that return a stream. */
export const ITEM_TEXTS = { list: kvText, observe: kvText, history: changeText, watch: changeText } satisfies ItemTexts;

export function txnResultText({ succeeded }: TxnResult): string {
  return succeeded ? "succeeded" : "a condition failed";
}
