// Sets the owner of files that are created by root.
//
// Suppose that a service runs as its own user, and an operator runs a script on its data directory with sudo. The
// service cannot open the files that the script created, and fails to start.
//
// To prevent this, root changes the owner of each new file to the owner of its directory, before writing or renaming
// the file. The process does not switch to that user instead, because the user may be unable to read the package, a key
// or a backup.
import { lchownSync, lstatSync, type Stats, statSync } from "node:fs";
import { lchown, lstat, stat } from "node:fs/promises";
import path from "node:path";
import { isSystemError, messageOf } from "../../base/index.ts";

const ROOT = 0;

let hasWarned = false;

/**
 * If this process and `file` belong to root, gives `file` the user and the group of `directory`. It follows no link,
 * and ignores a missing file. Never throws: the first failure causes a warning.
 */
export function inheritOwnerSync(file: string, directory = path.dirname(file)): void {
  if (process.geteuid?.() !== ROOT) return;
  try {
    const { uid, gid } = statSync(directory);
    if (uid !== ROOT && isSafeToChown(lstatSync(file))) lchownSync(file, uid, gid);
  } catch (error) {
    warn(file, error);
  }
}

/** Like `inheritOwnerSync`, without blocking the event loop. */
export async function inheritOwner(file: string): Promise<void> {
  if (process.geteuid?.() !== ROOT) return;
  try {
    const { uid, gid } = await stat(path.dirname(file));
    if (uid !== ROOT && isSafeToChown(await lstat(file))) await lchown(file, uid, gid);
  } catch (error) {
    warn(file, error);
  }
}

/** Excludes hard links, which could refer to any file on the system. */
function isSafeToChown(stats: Stats): boolean {
  return stats.uid === ROOT && (stats.isDirectory() || stats.nlink === 1);
}

function warn(file: string, error: unknown): void {
  if (hasWarned || (isSystemError(error) && error.code === "ENOENT")) return;
  hasWarned = true;
  process.emitWarning(
    `cannot chown ${file} to the owner of its directory: ${messageOf(error)}; run as that user, or chown the files afterwards`,
    "KeelsonWarning",
  );
}
