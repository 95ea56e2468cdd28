// Gives a complete backup its name, and keeps the backups that it does not supersede under other names:
//
//   backup.db                    the newest backup
//   backup.db.kept-TIME          an earlier backup, until a later one supersedes it
//   backup.db.unconfirmed-TIME   the second name of an unconfirmed backup, which is how later saves recognize it
//   backup.db.revision-N         the last backup before the revision fell; it is never examined again
//
// Each save deletes the first two kinds of extra files if it supersedes them. So neither an outage nor two clusters
// that share a file name make the files pile up.
//
// A crash at any point loses nothing, and leaves a complete file at the main name. A backup gets its second name
// durably before the rename takes its first, and files are deleted only after the rename is durable.
import { constants, lstatSync, statSync } from "node:fs";
import { copyFile, link, readdir, rename, rm } from "node:fs/promises";
import path from "node:path";
import { isSystemError, messageOf } from "../base/index.ts";
import { syncPath } from "./snapshot-file.ts";
import { readStoredBackup, type StoredBackup } from "./stored-backup.ts";
import { describeBackup, isRollback, isSameHistory, revisionOf, supersedes } from "./supersession.ts";

const EXTRA_SUFFIX = /^\.(kept|unconfirmed)-\d{8}T\d{6}Z(-\d+)?$/;

/** The file that a backup would replace is not a backup, or can't be read to find out. */
export class NotABackupError extends Error {
  override readonly name = "NotABackupError";
}

/** An earlier backup that the new one does not supersede. */
export interface KeptBackup {
  readonly file: string;
  /** A sentence for the user that names the file, and says why it was kept. */
  readonly message: string;
}

/**
 * Returns the backup at `file`, or undefined if there is nothing to lose: no file, a dangling link, or an empty file as
 * mktemp creates. Throws NotABackupError for anything else, including a link to an empty file, which /dev/stdout may be.
 */
export function backupToReplace(file: string): StoredBackup | undefined {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (stats === undefined || (stats.isFile() && stats.size === 0)) return undefined;
  if (stats.isSymbolicLink() && statSync(file, { throwIfNoEntry: false }) === undefined) return undefined;
  const advice = "so it was not replaced; choose another name, or move it away";
  let backup: StoredBackup | undefined;
  try {
    backup = readStoredBackup(file);
  } catch (cause) {
    throw new NotABackupError(`${file} cannot be read (${messageOf(cause)}), ${advice}`, { cause });
  }
  if (backup === undefined) throw new NotABackupError(`${file} exists and is not a backup, ${advice}`);
  return backup;
}

/**
 * Renames the synced backup `fresh` to `file`. `atStart` is the result of `backupToReplace` from before the backup was
 * taken. Resolves with the backups that were displaced. Rejects with NotABackupError or a file system error.
 */
export async function placeBackup(
  fresh: StoredBackup,
  file: string,
  atStart: StoredBackup | undefined,
): Promise<readonly KeptBackup[]> {
  const extras = await listExtras(file);
  const found = backupToReplace(file);
  const previous = extras.find(({ fingerprint }) => fingerprint === found?.fingerprint) ?? found;
  // A concurrent save has taken a later backup, and has finished first. That is not a rollback.
  const isReplaced = previous !== undefined && previous.fingerprint !== atStart?.fingerprint;
  if (isReplaced && !previous.isUnconfirmed && isRollback(fresh, previous)) return [];

  const kept: KeptBackup[] = [];
  const obsolete: StoredBackup[] = [];
  for (const old of previous === undefined ? extras : new Set([previous, ...extras])) {
    if (supersedes(fresh, old)) obsolete.push(old);
    else if (isRollback(fresh, old)) {
      kept.push(keptAs(await addName(old.file, `${file}.revision-${revisionOf(old)}`), fresh, old));
      obsolete.push(old);
    } else if (old === previous) {
      const name = old === found ? await addName(file, `${file}.kept-${timeInName(old.modified)}`) : old.file;
      kept.push(keptAs(name, fresh, old));
    }
  }
  if (fresh.isUnconfirmed) await addName(fresh.file, `${file}.unconfirmed-${timeInName(fresh.modified)}`);
  await renameDurably(fresh.file, file);
  for (const old of obsolete) if (old !== found) await rm(old.file, { force: true });
  return kept;
}

export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(path.dirname(to));
}

/** Formats a time in UTC for a file name, such as 20260131T235959Z. */
export function timeInName(time: Date): string {
  return time.toISOString().replace(/[-:]|\.\d+/g, "");
}

/** Returns the kept and the unconfirmed backups of `file`. A file that can't be read is left alone. */
async function listExtras(file: string): Promise<readonly StoredBackup[]> {
  const base = path.basename(file);
  return (await readdir(path.dirname(file))).sort().flatMap((name) => {
    const match = name.startsWith(base) ? EXTRA_SUFFIX.exec(name.slice(base.length)) : null;
    if (match === null) return [];
    try {
      const backup = readStoredBackup(file + match[0]);
      return backup === undefined ? [] : [{ ...backup, isUnconfirmed: match[1] === "unconfirmed" }];
    } catch (error) {
      if (isSystemError(error)) return [];
      throw error;
    }
  });
}

/** Durably gives a file a second name, which is `wanted` or, if that is taken, a numbered variant of it. */
async function addName(file: string, wanted: string): Promise<string> {
  for (let number = 1; ; number++) {
    const name = number === 1 ? wanted : `${wanted}-${number}`;
    try {
      // Some file systems, such as FAT and SMB shares, have no hard links.
      await link(file, name).catch(async () => {
        await copyFile(file, name, constants.COPYFILE_EXCL);
        await syncPath(name);
      });
      await syncPath(path.dirname(name));
      return name;
    } catch (error) {
      if (!isSystemError(error) || error.code !== "EEXIST") throw error;
    }
  }
}

function keptAs(file: string, fresh: StoredBackup, old: StoredBackup): KeptBackup {
  return { file, message: `kept the earlier backup as ${file}, because ${reasonToKeep(fresh, old)}` };
}

function reasonToKeep(fresh: StoredBackup, old: StoredBackup): string {
  if (old.origin === "damaged") return "it is damaged, so its cluster is unknown";
  if (!isSameHistory(fresh, old)) return `it has another history (${describeBackup(old)})`;
  if (fresh.isUnconfirmed) return "the new backup may lack recent writes";
  return `the revision has fallen from ${revisionOf(old)} to ${revisionOf(fresh)}`;
}
