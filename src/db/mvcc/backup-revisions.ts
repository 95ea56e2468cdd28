// Reads the last revision and the compaction revisions of a backup, without loading its keys.
import { BoltError, type BoltFile } from "./bolt/reader.ts";
import { bytesOf, compareBytes } from "./bytes.ts";
import { RESTORED_REVISION_MAX, revisionOf } from "./revision.ts";

/** The names of the compaction revisions in "meta". etcd encodes their values as revision keys. */
export const COMPACTION_NAMES = ["finishedCompactRev", "scheduledCompactRev"] as const;

/** Like `revisionIn` in backup.ts, but reads only the last key. */
export function lastRevisionIn(file: BoltFile): number {
  const lastKey = file.lastKey("key");
  const compacted = Array.from(compactionsIn(file), ([, revision]) => revision);
  return Math.max(1, lastKey === undefined ? 0 : revisionOf(lastKey).main, ...compacted);
}

/** Yields the finished and the scheduled compaction revision, if the file has them. */
export function* compactionsIn(
  file: BoltFile,
): Generator<readonly [name: Uint8Array, revision: number], void, undefined> {
  for (const [name, value] of file.rows("meta")) {
    if (!COMPACTION_NAMES.some((one) => compareBytes(bytesOf(one), name) === 0)) continue;
    const { main } = revisionOf(value);
    requireCountable("revision", main);
    yield [name, main];
  }
}

/**
 * Throws BoltError if a counter in a backup, such as a revision, is too large to keep incrementing. etcd's counters
 * have 63 bits, but JavaScript numbers are exact only up to 2^53.
 */
export function requireCountable(what: string, value: number): void {
  if (value <= RESTORED_REVISION_MAX) return;
  const fault = `it has a ${what} above the limit of ${RESTORED_REVISION_MAX}`;
  throw new BoltError(`${fault}; copy the keys with etcdctl make-mirror instead`);
}
