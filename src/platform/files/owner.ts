// The owner of the files that root creates.
//
// Problem: a service runs as its own user, and someone runs a script on its data directory with sudo. The service can't
// open the script's new files, and so never starts again.
//
// Idea: root gives each new file to the owner of the file's directory, before it writes or renames it. Root doesn't
// become that user instead, who may be unable to read the package, a key or a backup.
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
export function inheritOwnerNow(file: string, directory = path.dirname(file)): void {
  if (process.geteuid?.() !== ROOT) return;
  try {
    const { uid, gid } = statSync(directory);
    if (uid !== ROOT && isRootsOwn(lstatSync(file))) lchownSync(file, uid, gid);
  } catch (error) {
    warn(file, error);
  }
}

/** Like `inheritOwnerNow`, without blocking the event loop. */
export async function inheritOwner(file: string): Promise<void> {
  if (process.geteuid?.() !== ROOT) return;
  try {
    const { uid, gid } = await stat(path.dirname(file));
    if (uid !== ROOT && isRootsOwn(await lstat(file))) await lchown(file, uid, gid);
  } catch (error) {
    warn(file, error);
  }
}

/** A file with a second name may be any file of the system. */
function isRootsOwn(stats: Stats): boolean {
  return stats.uid === ROOT && (stats.isDirectory() || stats.nlink === 1);
}

function warn(file: string, error: unknown): void {
  if (hasWarned || (isSystemError(error) && error.code === "ENOENT")) return;
  hasWarned = true;
  process.emitWarning(
    `cannot give ${file} to the owner of its directory: ${messageOf(error)}; run as that user, or chown the files afterwards`,
    "KeelsonWarning",
  );
}
