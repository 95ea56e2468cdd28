// The records that a response contains besides the result: those of ranges in a transaction, and previous values.
import type { StoredKeyValue } from "./key-value.ts";

/** Memory of a record besides its key and value. */
const RECORD_BYTES = 400;
const ANSWER_BYTES_MAX = 128 * 1024 * 1024;

/**
 * Decides whether such records are read. They aren't if no client waits for the answer: on other members, and when the log is applied again. And
 * they aren't after the first 128 MiB: the command is then executed, but its answer `isCut`.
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
