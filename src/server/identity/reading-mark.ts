// A file that exists while the data files are being read. Some kinds of damage crash the process before it can report
// them, such as a bad page in lmdb, or a read error in a memory-mapped file. The file has one byte for each consecutive
// start that has begun to read.
import { appendFileSync, existsSync, rmSync, statSync } from "node:fs";
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { StorageError } from "../../db/wal/index.ts";
import { inheritOwnerNow } from "../../platform/files/index.ts";
import type { DataLayout } from "./layout.ts";

const MARK_FILE = "reading";

interface ReadingMark {
  /** The last start crashed, or was killed, while it read the files. */
  readonly wasInterrupted: boolean;
  readonly end: () => void;
}

/** The number of starts in a row that crashed, or were killed, while they read the files. */
export function interruptedReadings(
  { member }: Pick<DataLayout, "member">,
  files: Pick<FileSystem, "exists" | "read">,
): number {
  const mark = path.join(member, MARK_FILE);
  return files.exists(mark) ? files.read(mark).length : 0;
}

/** The next start reads the files, however many have crashed. */
export function forgetReadings(
  { member }: Pick<DataLayout, "member">,
  files: Pick<FileSystem, "exists" | "remove">,
): void {
  const mark = path.join(member, MARK_FILE);
  if (files.exists(mark)) files.remove(mark);
}

/** Call `end` when the files have been read or refused. Throws StorageError. */
export function beginReading({ member }: Pick<DataLayout, "member">): ReadingMark {
  const mark = path.join(member, MARK_FILE);
  // A full disk leaves an empty mark, and that start has not read anything.
  const wasInterrupted = existsSync(mark) && statSync(mark).size > 0;
  try {
    appendFileSync(mark, "\n");
  } catch (error) {
    throw new StorageError(`cannot write ${mark}: ${messageOf(error)}`, {
      cause: error,
    });
  } finally {
    inheritOwnerNow(mark);
  }
  const end = (): void => {
    process.off("exit", end);
    rmSync(mark, { force: true });
  };
  process.on("exit", end); // a clean exit, after a signal for example, doesn't indicate damage
  return { wasInterrupted, end };
}
