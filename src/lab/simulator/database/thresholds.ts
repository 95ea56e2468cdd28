// Lowers the store's batch and cache sizes, so that the few keys of a simulated run cross them.
import type { Prng } from "../../../base/index.ts";
import type { StoreThresholds } from "../../../db/mvcc/index.ts";

/** The probability that a seed lowers a given threshold. */
const LOWERED_CHANCE = 0.3;

/** The values to which each threshold is lowered. A run has about ten keys in a range, most with short values. */
export const SMALL_THRESHOLDS: { readonly [Name in keyof StoreThresholds]: readonly number[] } = {
  rangeBatchKeys: [1, 2, 3],
  rangeChunkKeys: [1, 2, 3],
  // The store reads fewer than four records separately.
  readAheadRecords: [4, 5],
  sortRunKeys: [1, 2, 3],
  compareBatchKeys: [1, 2],
  deleteBatchKeys: [1, 2, 3],
  readStepUnits: [50, 200],
  cachedCountsMax: [1, 2],
  cachedRangeKeysMax: [1, 3],
  cachedChangesMax: [1, 2, 3],
  recordCacheBytes: [1000, 4000],
  largeRowBytes: [1, 40],
  keptEventsMax: [1, 2, 3],
  historyChunkBytes: [1, 100],
  longRevisionEvents: [1, 2],
};

/** Returns small values for a random subset of the thresholds. */
export function randomThresholds(prng: Prng): Partial<StoreThresholds> {
  const lowered = Object.entries(SMALL_THRESHOLDS).filter(() => prng.chance(LOWERED_CHANCE));
  return Object.fromEntries(lowered.map(([name, values]) => [name, prng.pick(values)]));
}
