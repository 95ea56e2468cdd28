// Limits the memory of the records in one response: the results of a transaction's ranges, and previous values
// (prevKv).
import type { StoredKeyValue } from "./key-value.ts";

/** The estimated memory overhead of a record, excluding its key and value. */
const RECORD_BYTES = 400;
const RESPONSE_BYTES = { min: 16 * 1024 * 1024, max: 128 * 1024 * 1024 };

/**
 * Returns the limit for a member whose store may use `memoryBytesMax`, or any amount if that is 0. Only very small
 * members get a lower limit, because a deletion whose response is cut loses the previous values.
 */
export function responseBytesMaxFor(memoryBytesMax = 0): number {
  const { min, max } = RESPONSE_BYTES;
  return memoryBytesMax === 0 ? max : Math.max(min, Math.min(max, memoryBytesMax));
}

/**
 * Tracks the size of a response's records, and tells the store whether to read more of them. No records are read if no
 * client waits for the response (`isAnswered` is false), as on other members and during log replay. Reading also stops
 * at the limit. The command is then still executed, but its response is truncated.
 */
export class ResponseRecords {
  /** Whether the response has reached the limit, so that records may be missing from it. */
  isCut = false;
  private bytesLeft: number;

  constructor({
    isAnswered,
    bytesMax = RESPONSE_BYTES.max,
  }: { readonly isAnswered: boolean; readonly bytesMax?: number }) {
    this.bytesLeft = isAnswered ? bytesMax : 0;
  }

  /** Whether further records should be read for the response. */
  get areWanted(): boolean {
    return this.bytesLeft > 0;
  }

  /** Counts a record that was added to the response. */
  add({ key, value }: StoredKeyValue): void {
    this.bytesLeft -= key.length + value.length + RECORD_BYTES;
    if (this.bytesLeft <= 0) this.isCut = true;
  }
}
