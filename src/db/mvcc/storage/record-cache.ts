// A cache of recently read records, in decoded form. Reading a record from the engine takes ten times as long as a
// cache hit, and would account for half the time of a large range read.
import type { StoredKeyValue } from "../key-value.ts";
import type { Revision } from "../revision.ts";
import { DEFAULT_THRESHOLDS } from "../thresholds.ts";

/** Estimated memory of a record besides its key and value. */
const OVERHEAD_BYTES = 200;

/**
 * Approximates an LRU cache with two generations. New records, and hits in the old generation, are added to the young
 * generation. When that exceeds half of `bytesMax`, it replaces the old generation. Records never change, so the cache
 * needs no invalidation.
 */
export class RecordCache {
  private readonly bytesMax: number;
  /** Only sub revisions below this limit are cached, so that `main * subsMax + sub` is a unique cache key. */
  private readonly subsMax: number;
  private young = new Map<number, StoredKeyValue>();
  private old = new Map<number, StoredKeyValue>();
  private youngBytes = 0;

  constructor({ recordCacheBytes, cachedChangesMax } = DEFAULT_THRESHOLDS) {
    this.bytesMax = recordCacheBytes;
    this.subsMax = cachedChangesMax;
  }

  get({ main, sub }: Revision): StoredKeyValue | undefined {
    if (sub >= this.subsMax) return undefined;
    const cacheKey = main * this.subsMax + sub;
    const young = this.young.get(cacheKey);
    if (young !== undefined) return young;
    const old = this.old.get(cacheKey);
    if (old !== undefined) this.keep(cacheKey, old);
    return old;
  }

  set({ main, sub }: Revision, record: StoredKeyValue): void {
    const cacheKey = main * this.subsMax + sub;
    // A restore may bump the revision so far that the cache key is no longer exact, and two records would collide.
    if (sub < this.subsMax && Number.isSafeInteger(cacheKey)) this.keep(cacheKey, record);
  }

  private keep(cacheKey: number, record: StoredKeyValue): void {
    this.young.set(cacheKey, record);
    this.youngBytes += record.key.length + record.value.length + OVERHEAD_BYTES;
    if (2 * this.youngBytes <= this.bytesMax) return;
    this.old = this.young;
    this.young = new Map();
    this.youngBytes = 0;
  }
}
