// A cache of recent records, decoded. Reading one from the engine takes ten times as long: without the cache, that is
// half the time of a large range.
import type { StoredKeyValue } from "../key-value.ts";
import type { Revision } from "../revision.ts";

/** Estimated memory of a record besides its key and value. */
const OVERHEAD_BYTES = 200;
const BYTES_MAX = 16_777_216;
/** Changes of one transaction that are cached; later ones aren't. */
const SUBS_MAX = 4096;

/**
 * Two generations. A record found in the old one moves to the young one; when that is half the size of the cache, it
 * becomes the old one. Records never change, so the cache needs no invalidation.
 */
export class RecordCache {
  private readonly bytesMax: number;
  private young = new Map<number, StoredKeyValue>();
  private old = new Map<number, StoredKeyValue>();
  private youngBytes = 0;

  constructor({ bytesMax = BYTES_MAX }: { readonly bytesMax?: number } = {}) {
    this.bytesMax = bytesMax;
  }

  get({ main, sub }: Revision): StoredKeyValue | undefined {
    if (sub >= SUBS_MAX) return undefined;
    const number = main * SUBS_MAX + sub;
    const young = this.young.get(number);
    if (young !== undefined) return young;
    const old = this.old.get(number);
    if (old !== undefined) this.keep(number, old);
    return old;
  }

  set({ main, sub }: Revision, record: StoredKeyValue): void {
    const number = main * SUBS_MAX + sub;
    // A restore may bump the revision so far that two records would share a number.
    if (sub < SUBS_MAX && Number.isSafeInteger(number)) this.keep(number, record);
  }

  private keep(number: number, record: StoredKeyValue): void {
    this.young.set(number, record);
    this.youngBytes += record.key.length + record.value.length + OVERHEAD_BYTES;
    if (2 * this.youngBytes <= this.bytesMax) return;
    this.old = this.young;
    this.young = new Map();
    this.youngBytes = 0;
  }
}
