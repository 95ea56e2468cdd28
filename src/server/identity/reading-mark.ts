// A marker file that exists while the data files are being read at startup. Some corruption crashes the process before
// it can be reported, such as a read error in a memory-mapped file. Each attempt appends one byte, so the file's size
// is the number of consecutive unfinished attempts.
import { appendFileSync, existsSync, rmSync, statSync } from "node:fs";
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { StorageError } from "../../db/wal/index.ts";
import { inheritOwnerSync } from "../../platform/files/index.ts";
import type { DataLayout } from "./layout.ts";

const MARKER_FILE = "reading";

interface ReadingMarker {
  /** Whether the previous startup crashed or was killed while reading the data files. */
  readonly wasInterrupted: boolean;
  readonly end: () => void;
}

/** Returns the number of consecutive startups that crashed or were killed while reading the data files. */
export function startupCrashCount(
  { member }: Pick<DataLayout, "member">,
  files: Pick<FileSystem, "exists" | "read">,
): number {
  const markerFile = path.join(member, MARKER_FILE);
  return files.exists(markerFile) ? files.read(markerFile).length : 0;
}

/** Resets the crash count, so that the next startup tries to read the data files again. */
export function resetStartupCrashCount(
  { member }: Pick<DataLayout, "member">,
  files: Pick<FileSystem, "exists" | "remove">,
): void {
  const markerFile = path.join(member, MARKER_FILE);
  if (files.exists(markerFile)) files.remove(markerFile);
}

/** Creates or extends the marker. Call `end` once the data files have been read or rejected. Throws StorageError. */
export function beginReading({ member }: Pick<DataLayout, "member">): ReadingMarker {
  const markerFile = path.join(member, MARKER_FILE);
  // An empty marker means that the disk was full, and that the previous startup read nothing.
  const wasInterrupted = existsSync(markerFile) && statSync(markerFile).size > 0;
  try {
    appendFileSync(markerFile, "\n");
  } catch (error) {
    throw new StorageError(`cannot write ${markerFile}: ${messageOf(error)}`, {
      cause: error,
    });
  } finally {
    inheritOwnerSync(markerFile);
  }
  const end = (): void => {
    process.off("exit", end);
    rmSync(markerFile, { force: true });
  };
  process.on("exit", end); // a clean exit, after a signal for example, doesn't indicate damage
  return { wasInterrupted, end };
}
