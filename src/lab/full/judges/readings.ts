// Checks read results by rebuilding the keys at the read's revision from the history, and running the same query on
// them.
import { isDeepStrictEqual } from "node:util";
import type { RangeQuery, RangeReading, RunEvidence, SeenKey } from "../evidence.ts";
import { formatValue } from "./calls.ts";
import { isContenderKey } from "./leases.ts";

/** The state of each key after each of its changes, sorted by key. The state is undefined after a deletion. */
type KeyHistories = readonly (readonly [key: string, changes: readonly KeyChange[]])[];

interface KeyChange {
  readonly revision: number;
  readonly state: SeenKey | undefined;
}

const SORT_FIELDS = {
  key: "key",
  version: "version",
  create: "createRevision",
  mod: "modRevision",
  value: "value",
} as const;

export function wrongReadings(evidence: RunEvidence): readonly string[] {
  const histories = historiesOf(evidence.log);
  return evidence.readings.flatMap((reading) => {
    const mismatch = findMismatch(reading, histories, evidence.revision);
    return mismatch === undefined ? [] : [`${reading.reader} read ${formatValue(reading.query)} ${mismatch}`];
  });
}

/** Whether the range of a query includes the key. All keys are ASCII, so strings compare as bytes do. */
export function isSelected(candidate: string, { key, prefix, rangeEnd }: RangeQuery): boolean {
  if (rangeEnd !== undefined) return key <= candidate && candidate < rangeEnd;
  return prefix === true ? candidate.startsWith(key) : candidate === key;
}

function findMismatch(reading: RangeReading, histories: KeyHistories, newest: number): string | undefined {
  const { revision, notBefore = 0, notAfter = newest, query } = reading;
  const selected = histories.filter(([key]) => isSelected(key, query));
  const isRelevant = (kv: SeenKey): boolean => reading.onlyContenders !== true || isContenderKey(kv, query.key);
  const differenceAt = (at: number) =>
    differenceFrom(expectedAnswer(query, keysAt(selected, at).filter(isRelevant)), reading);
  if (revision === undefined) {
    for (let at = notBefore; at <= notAfter; at++) if (differenceAt(at) === undefined) return undefined;
    const end = reading.notAfter === undefined ? "on" : `to ${notAfter}`;
    return `as ${formatValue(reading.kvs)}, which no revision from ${notBefore} ${end} has`;
  }
  if (revision < notBefore) return `at revision ${revision}, after revision ${notBefore} was known`;
  if (revision > newest) return `at revision ${revision}, but the history ends at ${newest}`;
  const difference = differenceAt(revision);
  return difference && `at revision ${revision}: ${difference}`;
}

function historiesOf(log: RunEvidence["log"]): KeyHistories {
  const byKey = new Map<string, KeyChange[]>();
  for (const { revision, type, key, value, lease = 0n } of log) {
    const changes = byKey.get(key) ?? [];
    const { createRevision = revision, version = 0 } = changes.at(-1)?.state ?? {};
    const state = { key, value, createRevision, modRevision: revision, version: version + 1, lease };
    changes.push({ revision, state: type === "put" ? state : undefined });
    byKey.set(key, changes);
  }
  return [...byKey].sort(([one], [other]) => ascending(one, other));
}

function keysAt(histories: KeyHistories, at: number): readonly SeenKey[] {
  return histories.flatMap(([, changes]) => changes.findLast(({ revision }) => revision <= at)?.state ?? []);
}

type RangeAnswer = Required<Pick<RangeReading, "count" | "more">> & { readonly kvs: readonly SeenKey[] };

function expectedAnswer(query: RangeQuery, keys: readonly SeenKey[]): RangeAnswer {
  const { sortBy = "key", order, limit = Number.POSITIVE_INFINITY, keysOnly, countOnly } = query;
  if (countOnly === true) return { kvs: [], count: keys.length, more: false };
  const field = SORT_FIELDS[sortBy];
  const found = keys
    .filter(({ modRevision }) => isWithin(modRevision, query.minModRevision, query.maxModRevision))
    .filter(({ createRevision }) => isWithin(createRevision, query.minCreateRevision, query.maxCreateRevision))
    .sort((one, other) => ascending(one[field], other[field]) * (order === "descend" ? -1 : 1));
  const kvs = found.slice(0, limit).map((kv) => (keysOnly === true ? { ...kv, value: "" } : kv));
  return { kvs, count: keys.length, more: found.length > limit };
}

function differenceFrom(
  correct: RangeAnswer,
  { kvs, count = correct.count, more = correct.more }: RangeReading,
): string | undefined {
  for (let at = 0; at < Math.max(kvs.length, correct.kvs.length); at++) {
    const [seen, expected] = [kvs[at], correct.kvs[at]];
    if (seen === undefined || expected === undefined || !isDeepStrictEqual({ ...expected, ...seen }, expected))
      return `key ${at} is ${formatValue(seen)}, should be ${formatValue(expected)}`;
  }
  if (count !== correct.count) return `the count is ${count}, should be ${correct.count}`;
  return more === correct.more ? undefined : `"more" is ${more}`;
}

function isWithin(revision: number, min = 0, max = Number.POSITIVE_INFINITY): boolean {
  return min <= revision && revision <= max;
}

function ascending<T extends string | number>(one: T, other: T): number {
  return Number(one > other) - Number(one < other);
}
