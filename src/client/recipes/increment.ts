// A counter: a key whose value is a whole number in decimal.
import { checkOptions, is, type OptionRules, rule } from "../arguments.ts";
import type { Cancellable } from "../connection/connection.ts";
import { ttlOf } from "../expiring-put.ts";
import type { Bytes, KeyValue } from "../kv/key-value.ts";
import type { KeyedMutex } from "./conflict.ts";
import type { KvClient } from "./recipe-client.ts";
import { update } from "./update.ts";

export interface IncrementOptions extends Cancellable {
  /** A whole number, which may be negative. Default: 1. */
  readonly by?: number | undefined;
  /** Deletes the key this long after the call that creates it. Later calls don't move that deadline. */
  readonly ttlSeconds?: number | undefined;
}

const METHOD = "client.increment";
const RULES: OptionRules<IncrementOptions> = {
  by: rule("a safe integer", (value) => is.integer.accepts(value) && Number.isSafeInteger(Number(value))),
  ttlSeconds: is.anything, // see `ttlOf`
  signal: is.signal,
};

/** See `Client.increment`. */
export async function increment(
  client: KvClient,
  { key, mutex }: { readonly key: Bytes; readonly mutex: KeyedMutex },
  options: IncrementOptions,
): Promise<number> {
  checkOptions(METHOD, options, RULES);
  const by = Number(options.by ?? 1);
  const ttlSeconds = ttlOf(METHOD, { ttlSeconds: options.ttlSeconds });
  const change = (kv: KeyValue | undefined): string => String(kv === undefined ? by : sumOf(kv, by));
  const written = await update(client, { key, change, mutex, ttlSeconds, keepsDeadline: true, signal: options.signal });
  return Number(written?.text);
}

function sumOf({ keyText, text }: KeyValue, by: number): number {
  const subject = `${METHOD}: the value of ${JSON.stringify(keyText)}`;
  if (!/^-?\d+$/.test(text)) throw new TypeError(`${subject} is not a whole number; delete it, or use another key`);
  const sum = Number(text) + by;
  if (!Number.isSafeInteger(Number(text)) || !Number.isSafeInteger(sum))
    throw new RangeError(`${subject} would not be a safe integer; use client.update with a BigInt`);
  return sum;
}
