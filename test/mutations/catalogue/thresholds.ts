// One injected bug at each of the store's thresholds (src/db/mvcc/thresholds.ts). With the default values, only a store
// with hundreds of keys or megabytes of data reaches them.
import type { StoreThresholds } from "../../../src/db/mvcc/index.ts";
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

/** The second argument consists of a file under src/db/mvcc, the text to find, and its replacement. */
function bug(
  identity: Pick<PlantedBug, "name" | "number" | "does" | "seed">,
  [file, find, replace]: readonly [string, string, string],
): PlantedBug {
  return memberBug({ ...identity, kind: "S", ceiling: 1000 }, [`db/mvcc/${file}`, find, replace]);
}

const BY_THRESHOLD: Readonly<Record<keyof StoreThresholds, PlantedBug>> = {
  rangeBatchKeys: bug(
    {
      name: "range-skips-key-between-batches",
      number: 274,
      does: "a range resumes just after the first key of its next batch",
    },
    ["range.ts", ": { from: next, to };", ': { from: next + "\\0", to };'],
  ),
  rangeChunkKeys: bug(
    { name: "full-chunk-loses-last-record", number: 275, does: "a range omits the last record of a full chunk" },
    ["range.ts", "for (const kv of chunk) {", "for (const kv of chunk.slice(0, limits.keysMax - 1)) {"],
  ),
  readAheadRecords: bug(
    {
      name: "read-ahead-keeps-old-records",
      number: 276,
      does: "the second batch of a read-ahead begins with a record of the first",
    },
    [
      "read-ahead.ts",
      "    this.batch = this.upcoming().filter(mayBeBatched);\n",
      "    const last = this.records.at(-1);\n    this.batch = this.upcoming().filter(mayBeBatched);\n    if (last !== undefined) return last;\n",
    ],
  ),
  sortRunKeys: bug(
    {
      name: "sorted-runs-overlap",
      number: 277,
      seed: 5014,
      does: "each run of a sort includes the first key of the next run",
    },
    ["sort-in-steps.ts", "from + runLength)", "from + runLength + 1)"],
  ),
  compareBatchKeys: bug(
    {
      name: "comparison-skips-key-between-batches",
      number: 278,
      seed: 5040,
      does: "a comparison over a range skips a key between two batches, so a transaction succeeds although its condition is false",
    },
    [
      "txn.ts",
      "    if (budget.spend(isSingleKey ?",
      '    if (next !== undefined) next += "\\0";\n    if (budget.spend(isSingleKey ?',
    ],
  ),
  deleteBatchKeys: bug(
    {
      name: "deletion-skips-key-between-batches",
      number: 279,
      does: "a range deletion skips a key between two batches",
    },
    [
      "write-txn.ts",
      "      yield* this.deleteAll(keys,",
      '      if (next !== undefined) next += "\\0";\n      yield* this.deleteAll(keys,',
    ],
  ),
  readStepUnits: bug(
    {
      name: "hash-repeats-row-between-steps",
      number: 280,
      does: "a hash resumes at the last row of its previous step",
    },
    ["hash.ts", "from = concatBytes([rowKey, new Uint8Array(1)]);", "from = rowKey;"],
  ),
  cachedCountsMax: bug(
    {
      name: "full-cache-miscounts",
      number: 281,
      does: "a page that evicts another from the cache of counts is stored with one key too many",
    },
    [
      "range-counts.ts",
      "this.pages.delete(oldest);\n    this.pages.set(cacheKey, { from, count });",
      "this.pages.delete(oldest);\n    this.pages.set(cacheKey, { from, count: oldest === undefined || this.pages.has(oldest) ? count : count + 1 });",
    ],
  ),
  cachedRangeKeysMax: bug(
    {
      name: "uncached-read-takes-first-change",
      number: 282,
      does: "a read that bypasses the cache is off by one change",
    },
    [
      "store-state.ts",
      "return decodeKeyValue(recordOf(buffer, version, readAhead));",
      "return decodeKeyValue(recordOf(buffer, version.sub > 0 ? { ...version, sub: version.sub - 1 } : version, readAhead));",
    ],
  ),
  cachedChangesMax: bug(
    {
      name: "cached-change-collides",
      number: 283,
      does: "the first uncacheable change is looked up as part of the next revision",
    },
    [
      "storage/record-cache.ts",
      "if (sub >= this.subsMax) return undefined;",
      "if (sub > this.subsMax) return undefined;",
    ],
  ),
  recordCacheBytes: bug(
    {
      name: "old-generation-misfiled",
      number: 284,
      does: "a record from the cache's old generation is kept under the next key",
    },
    ["storage/record-cache.ts", "this.keep(cacheKey, old);", "this.keep(cacheKey + 1, old);"],
  ),
  largeRowBytes: bug(
    { name: "large-row-checksum-off", number: 285, does: "the cached checksum of a large row is off by one" },
    [
      "storage/write-buffer.ts",
      "this.largeVersions.set(textOf(key), row);",
      "this.largeVersions.set(textOf(key), { ...row, checksum: row.checksum + 1 });",
    ],
  ),
  keptEventsMax: bug(
    {
      name: "kept-events-delivered-incomplete",
      number: 286,
      does: "a transaction with one change too many delivers only its other events",
    },
    [
      "write-txn.ts",
      "if (this.events.length > 0) this.events = [];",
      "if (this.changes > thresholds.keptEventsMax + 1) this.events = [];",
    ],
  ),
  historyChunkBytes: bug(
    {
      name: "history-skips-change-between-chunks",
      number: 287,
      does: "a chunk of the history that is full in bytes skips a change",
    },
    [
      "watch/history.ts",
      "return { revisions, next: position };",
      "return { revisions, next: eventsLeft > 0 ? { ...position, sub: position.sub + 1 } : position };",
    ],
  ),
  longRevisionEvents: bug(
    {
      name: "long-revision-loses-event",
      number: 288,
      does: "a watcher misses the first event of each later part of a long revision",
    },
    [
      "watch/watchable-store.ts",
      "watcherEvents.add(requested, length);",
      "watcherEvents.add(requested.slice(length.isLong ? 1 : 0), length);",
    ],
  ),
};

export const thresholdBugs: readonly PlantedBug[] = Object.values(BY_THRESHOLD);
