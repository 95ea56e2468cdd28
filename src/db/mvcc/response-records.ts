// The memory limit for the records in a response: those of ranges in a transaction, and previous values.
import type { StoredKeyValue } from "./key-value.ts";

/** Memory of a record besides its key and value. */
const RECORD_BYTES = 400;
const ANSWER_BYTES_MAX = 128 * 1024 * 1024;

/**
 * Decides whether such records are read at all. They are skipped if no client waits for the response, as on other
 * members and during replay. They are also skipped after the first 128 MiB: the command is still executed, but its
 * response `isCut`.
 */
export class ResponseRecords {
  isCut = false;
  private bytesLeft: number;

  constructor({
    isAnswered,
    bytesMax = ANSWER_BYTES_MAX,
  }: { readonly isAnswered: boolean; readonly bytesMax?: number }) {
    this.bytesLeft = isAnswered ? bytesMax : 0;
  }

  get areWanted(): boolean {
    return this.bytesLeft > 0;
  }

  note({ key, value }: StoredKeyValue): void {
    this.bytesLeft -= key.length + value.length + RECORD_BYTES;
    this.isCut ||= this.bytesLeft <= 0;
  }
}
