// Presents keys as a tree, loaded 100 rows at a time. A large collapsed group needs only a count request.
import { type Bytes, prefixEnd } from "../bytes.ts";
import { CallError, type KeyValue } from "../member-calls.ts";
import type { KeyReader } from "./rights.ts";

/** The number of rows per request. */
export const ROWS = 100;
const SLASH = "/";

export type Row =
  | { readonly type: "group"; readonly prefix: Bytes; readonly count: number }
  /** `kv` is undefined if the values are too large to load for the list. */
  | { readonly type: "key"; readonly key: Bytes; readonly kv: KeyValue | undefined };

/** The rows below a prefix, as far as they have been read. */
export interface Level {
  readonly rows: readonly Row[];
  /** The total number of keys with the prefix. */
  readonly count: number;
  readonly revision: number;
  /** The key at which the next page starts; undefined after the last page. */
  readonly next: Bytes | undefined;
  /** The number of keys after these rows. */
  readonly remaining: number;
}

/**
 * Reads at least `rows` rows below a prefix, if there are that many. A few keys are listed in full; many are grouped by
 * their next path segment.
 */
export async function readLevel(calls: KeyReader, prefix: Bytes, rows: number = ROWS): Promise<Level> {
  const first = await calls.range({ from: prefix, to: prefixEnd(prefix), limit: ROWS, keysOnly: true });
  const { count, revision } = first;
  if (prefix !== "" && count <= ROWS) {
    const keys = await withValues(calls, first.kvs);
    return { rows: keys, count, revision, next: undefined, remaining: 0 };
  }
  const found: Row[] = [];
  let [batch, next, remaining]: [typeof first, Bytes | undefined, number] = [first, prefix, count];
  for (;;) {
    const grouped = await groupPage(calls, batch, prefix);
    found.push(...grouped.rows);
    remaining -= grouped.keyCount;
    next = remaining > 0 ? grouped.next : undefined;
    if (next === undefined || found.length >= rows) break;
    batch = await calls.range({ from: next, to: prefixEnd(prefix), limit: ROWS, keysOnly: true });
    if (batch.kvs.length === 0) {
      next = undefined;
      break;
    }
  }
  return { rows: found, count, revision, next, remaining: next === undefined ? 0 : remaining };
}

interface GroupedPage {
  readonly rows: readonly Row[];
  /** The number of keys that these rows cover. */
  readonly keyCount: number;
  readonly next: Bytes;
}

/** Groups a page of keys into rows. If the last group may continue beyond the page, it is counted and skipped. */
async function groupPage(
  calls: KeyReader,
  { kvs }: { readonly kvs: readonly KeyValue[] },
  prefix: Bytes,
): Promise<GroupedPage> {
  const groups: { prefix: Bytes; kvs: KeyValue[] }[] = [];
  for (const kv of kvs) {
    const slash = kv.key.indexOf(SLASH, prefix.length);
    const group = slash < 0 || slash === kv.key.length - 1 ? kv.key : kv.key.slice(0, slash + 1);
    const last = groups.at(-1);
    if (last?.prefix === group) last.kvs.push(kv);
    else groups.push({ prefix: group, kvs: [kv] });
  }
  const last = groups.at(-1);
  const lastKey = kvs.at(-1)?.key ?? "";
  const mayContinue = last !== undefined && last.prefix !== lastKey && kvs.length === ROWS;
  const lastCount = mayContinue
    ? (await calls.range({ from: last.prefix, to: prefixEnd(last.prefix), countOnly: true })).count
    : 0;
  const single = groups.filter((group) => group.kvs.length === 1 && !(group === last && lastCount > 1));
  const keys = new Map(
    (
      await withValues(
        calls,
        single.flatMap((group) => group.kvs),
      )
    ).map((row) => [row.key, row]),
  );
  const rows = groups.map((group): Row => {
    const only = keys.get(group.kvs[0]?.key ?? "");
    const count = group === last && mayContinue ? lastCount : group.kvs.length;
    return only ?? { type: "group", prefix: group.prefix, count };
  });
  const keyCount = kvs.length + (mayContinue ? lastCount - (last?.kvs.length ?? 0) : 0);
  return { rows, keyCount, next: mayContinue ? prefixEnd(last?.prefix ?? "") : `${lastKey}\0` };
}

/** Loads the values of sorted keys with one range request, and then individually for any keys that it missed. */
async function withValues(calls: KeyReader, kvs: readonly KeyValue[]): Promise<(Row & { type: "key" })[]> {
  const [first, last] = [kvs[0], kvs.at(-1)];
  if (first === undefined || last === undefined) return [];
  const values = new Map<Bytes, KeyValue>();
  try {
    const range = await calls.range({ from: first.key, to: `${last.key}\0`, limit: kvs.length });
    for (const kv of range.kvs) values.set(kv.key, kv);
    const missing = kvs.filter(({ key }) => !values.has(key)).slice(0, ROWS);
    for (const { kvs: found } of await Promise.all(missing.map(({ key }) => calls.range({ from: key }))))
      for (const kv of found) values.set(kv.key, kv);
  } catch (error) {
    if (!(error instanceof CallError) || error.status !== 413) throw error;
  }
  return kvs.map(({ key }) => ({ type: "key", key, kv: values.get(key) }));
}
