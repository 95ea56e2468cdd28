// Finds the keys of a backup at one revision, without restoring the backup.
//
// A backup lists changes in revision order, so replaying them up to a revision gives the keys at that revision. The
// index holds only the position of each key's record, so its memory does not depend on the size of the values.
import { compactionsIn, requireCountable } from "./backup-revisions.ts";
import type { BoltFile } from "./bolt/reader.ts";
import { compareBytes, type KeyText, textOf } from "./bytes.ts";
import { decodeKeyValue } from "./key-value.ts";
import { isTombstone, revisionOf } from "./revision.ts";

export interface BackupSelection {
  /** An empty prefix selects all keys. */
  readonly prefix: Uint8Array;
  /** 0 selects the backup's newest revision. */
  readonly revision: number;
}

/** The bytes of the file that hold a record for `decodeKeyValue`. */
interface RecordPosition {
  readonly at: number;
  readonly length: number;
}

type BackupIndex =
  /** The records of the selected keys, in key order. */
  | { readonly records: readonly RecordPosition[] }
  /** The selected revision is outside this inclusive range. */
  | { readonly available: { readonly oldest: number; readonly newest: number } };

/** Reads every change in the file once. Throws BoltError if a page is corrupt, or AssertionError if a record is. */
export function indexBackup(file: BoltFile, { prefix, revision }: BackupSelection): BackupIndex {
  // A compaction that is only scheduled counts too, because it may already have deleted records.
  const oldest = Math.max(1, ...Array.from(compactionsIn(file), ([, compacted]) => compacted));
  let newest = oldest;
  const positions = new Map<KeyText, RecordPosition>();
  for (const row of file.locatedRows("key")) {
    const { main } = revisionOf(row.key);
    newest = Math.max(newest, main);
    if (revision !== 0 && main > revision) continue;
    if (row.value.length === 0) continue; // added by etcd's --bump-revision
    const { key } = decodeKeyValue(row.value);
    if (compareBytes(key.subarray(0, prefix.length), prefix) !== 0) continue;
    if (isTombstone(row.key)) positions.delete(textOf(key));
    else positions.set(textOf(key), { at: row.valueOffset, length: row.value.length });
  }
  requireCountable("revision", newest);
  if (revision !== 0 && (revision < oldest || revision > newest)) return { available: { oldest, newest } };
  return { records: [...positions].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, position]) => position) };
}
