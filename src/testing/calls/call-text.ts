// The arguments and results of calls, in a few words.
import { inspect, types } from "node:util";
import type {
  Counter,
  DeleteResult,
  GetResult,
  KeyValue,
  Operation,
  TxnResult,
  WatchedChange,
} from "../../client/index.ts";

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

/** The operations haven't been checked yet. */
export function txnText(operations: readonly (Operation | undefined)[]): string {
  const names = { requestPut: "put", requestRange: "get", requestDeleteRange: "delete" };
  const textOf = ({ request }: Operation): string => {
    if (request?.case === undefined || request.case === "requestTxn") return "txn";
    const { key, value } = Object(request.value);
    return clientCallText(names[request.case], [key, value]);
  };
  return `txn [${listText(operations.flat(), (operation) => textOf(operation ?? {}))}]`;
}

export function kvText({ key, value }: KeyValue): string {
  return `${valueText(key)} = ${valueText(value)}`;
}

export function changeText({ events }: WatchedChange): string {
  const text = listText(events, ({ type, kv }) => (type === "put" ? kvText(kv) : `${valueText(kv.key)} deleted`));
  return text || "progress";
}

const valueOrNothing = (kv: KeyValue | undefined): string => (kv === undefined ? "nothing" : valueText(kv.value));
export const okText = (): string => "ok";

/** The client's methods that return a promise, each with the words for its result. */
export const RESULT_TEXTS = {
  put: okText,
  get: ({ kvs: [first], count }: GetResult) => (count === 1 && first ? kvText(first) : `${count} keys`),
  getKey: valueOrNothing,
  delete: ({ deleted }: DeleteResult) => `deleted ${deleted}`,
  update: valueOrNothing,
  increment: (result: number | Counter) => String(typeof result === "number" ? result : result.value),
  transaction: okText,
  compact: okText,
  lease: okText,
  grantLease: okText,
  revokeLease: okText,
  leaseTime: ({ ttlSeconds }: { readonly ttlSeconds: number }) => `${ttlSeconds} s`,
  leases: ({ length }: readonly bigint[]) => `${length} leases`,
  lock: okText,
  tryLock: (result: unknown) => (result === undefined ? "undefined" : "ok"),
  lockHolder: (found?: { readonly holder?: string }) => (found === undefined ? "nobody" : valueText(found.holder)),
  campaign: okText,
  leader: valueOrNothing,
  once: ({ ran }: { readonly ran: boolean }) => (ran ? "ran" : "skipped"),
  elect: okText,
  live: ({ size }: { readonly size: number }) => `${size} keys`,
} as const;

export function txnResultText({ succeeded }: TxnResult): string {
  return succeeded ? "succeeded" : "a condition failed";
}
