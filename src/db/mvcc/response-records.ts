// Counts the memory of the records in one response: the results of a transaction's ranges, and previous values (prevKv).
import type { StoredKeyValue } from "./key-value.ts";

/** The estimated memory overhead of a record, excluding its key and value. */
const RECORD_BYTES = 400;

/** The memory that a client's call may use for the records of a write. */
export interface RecordMemory {
  /** The limit of one response, even if it is the only one. */
  readonly responseBytesMax: number;
  /** Extends the call's reservation to `bytes`, ahead of work that can wait. Returns false if there is no room. */
  reserveUrgently(bytes: number): boolean;
}

export function recordBytesOf({ key, value }: StoredKeyValue): number {
  return key.length + value.length + RECORD_BYTES;
}

/**
 * Tells the store whether to read more records. None are read if no client waits for the response (`isAnswered` is
 * false), as on other members and during log replay. Reading also stops when `memory` has no room. The command is then
 * still executed, but its response is cut.
 */
export class ResponseRecords {
  /** Whether records may be missing from the response. */
  isCut = false;
  private readonly isAnswered: boolean;
  private readonly memory: RecordMemory | undefined;
  private bytes = 0;

  constructor({ isAnswered, memory }: { readonly isAnswered: boolean; readonly memory: RecordMemory | undefined }) {
    this.isAnswered = isAnswered;
    this.memory = memory;
  }

  /** Whether further records should be read for the response. */
  get areWanted(): boolean {
    return this.isAnswered && !this.isCut;
  }

  /** Counts a record that was added to the response. */
  add(record: StoredKeyValue): void {
    const { memory } = this;
    if (memory === undefined || this.isCut) return;
    this.bytes += recordBytesOf(record);
    this.isCut = this.bytes >= memory.responseBytesMax || !memory.reserveUrgently(this.bytes);
  }
}
