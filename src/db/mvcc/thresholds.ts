// The sizes at which the store divides its work into batches, or stops caching. Production always uses the defaults.
// Tests and the simulator lower them, so that a store with a few keys runs the same code as a large one.
//
// To let seeds lower another size, add it to StoreThresholds. The compiler then asks for its default, its small values,
// its field in scenario files, and an injected bug.
import { STEP_UNITS } from "./step-budget.ts";

/** No threshold may change a response, an event or the stored data. Each is a positive integer. */
export interface StoreThresholds {
  /** The number of keys that a range visits or counts in one call of the index. */
  readonly rangeBatchKeys: number;
  /** The maximum number of records that a range reads between two checks of the step budget. */
  readonly rangeChunkKeys: number;
  /** The maximum number of records that a range requests from the engine in one call. */
  readonly readAheadRecords: number;
  /** The length of the initial runs when a range is sorted. */
  readonly sortRunKeys: number;
  /** The number of keys that a comparison visits between two checks of the step budget. */
  readonly compareBatchKeys: number;
  /** The number of keys that a range deletion looks up at a time. */
  readonly deleteBatchKeys: number;
  /** The budget for one step of a range, a read-only transaction or a hash, in the units of StepBudget. */
  readonly readStepUnits: number;
  /** The number of paginated reads whose key count is cached. */
  readonly cachedCountsMax: number;
  /**
   * A range with more keys than this bypasses the record cache, even if it is read in pages. Its records would evict
   * each other after living long enough to reach V8's old space, where only a full garbage collection frees them.
   */
  readonly cachedRangeKeysMax: number;
  /** The record cache holds only this many changes of each revision. */
  readonly cachedChangesMax: number;
  /** The estimated memory of the record cache. */
  readonly recordCacheBytes: number;
  /** The checksum of a row of at least this size is cached, so that compaction can remove the row without reading it. */
  readonly largeRowBytes: number;
  /** A transaction with more changes than this keeps no events in memory. Watchers read them from the history instead. */
  readonly keptEventsMax: number;
  /** A chunk of the history that is read for unsynced watchers ends after this many bytes. */
  readonly historyChunkBytes: number;
  /** After this many events of a revision have been read from the history, further events are kept in encoded form. */
  readonly longRevisionEvents: number;
}

export const DEFAULT_THRESHOLDS: StoreThresholds = {
  rangeBatchKeys: 500,
  rangeChunkKeys: 100,
  readAheadRecords: 64,
  sortRunKeys: 1024,
  compareBatchKeys: 100,
  deleteBatchKeys: 200,
  readStepUnits: STEP_UNITS,
  cachedCountsMax: 256,
  cachedRangeKeysMax: 32_768,
  cachedChangesMax: 4096,
  recordCacheBytes: 16_777_216,
  largeRowBytes: 16_384,
  keptEventsMax: 1000,
  historyChunkBytes: 1_048_576,
  longRevisionEvents: 1000,
};
