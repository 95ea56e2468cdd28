// The database files in an engine's directory. Each is named after its generation and format, such as `1.sqlite`. A
// defragmentation or a conversion creates the next generation, and only the newest generation is ever opened.
// Files with other names, such as `1.sqlite.bak`, belong to the operator, and are never deleted.
import { existsSync, lstatSync, readdirSync, renameSync, rmdirSync, rmSync, unlinkSync } from "node:fs";
import path from "node:path";
import { isSystemError } from "../../../base/index.ts";
import { syncNow } from "../directories.ts";
import { LMDB } from "../lmdb/lmdb-file.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import type { FileFormat } from "./store-file.ts";

/** The names that the engines and their libraries create. */
const OWN_FILE = /^[1-9]\d*\.(?:sqlite(?:\.new)?(?:-wal|-shm|-journal|-probe)?|mdb(?:\.new)?(?:-lock|-probe)?)$/;
const TEMPORARY_PART = /\.new|-probe/;

export interface Generation {
  readonly number: number;
  readonly format: FileFormat;
}

export function pathOf(directory: string, { number, format }: Generation): string {
  return path.join(directory, `${number}.${format.extension}`);
}

/** Returns undefined if the directory has no database file. */
export function newestGeneration(directory: string): Generation | undefined {
  const generations = readdirSync(directory).flatMap((name) => parseName(name) ?? []);
  return generations.sort((a, b) => a.number - b.number).at(-1);
}

/** Deletes the temporary files that a crash has left, such as the incomplete copy of a defragmentation or a view. */
export function removeUnfinishedCopies(directory: string): void {
  removeOwnFiles(directory, (name) => TEMPORARY_PART.test(name));
}

/** Deletes all generations except `kept`, which must be verified, and must have a durable name. */
export function removeOtherGenerations(directory: string, kept: Generation): void {
  const keptFiles = filesOf(pathOf(directory, kept), kept.format);
  removeOwnFiles(directory, (name) => !keptFiles.includes(path.join(directory, name)));
}

/** Deletes an engine's files, and its directory unless that has other files. A symbolic link is not followed. */
export function removeAllGenerations(directory: string): void {
  const stats = lstatSync(directory);
  if (stats.isSymbolicLink()) unlinkSync(directory);
  if (!stats.isDirectory()) return;
  // The databases go first, so that a crash leaves no database that lacks the rows in its WAL.
  removeOwnFiles(directory, (name) => parseName(name) !== undefined);
  syncNow(directory);
  removeOwnFiles(directory, () => true);
  try {
    rmdirSync(directory);
  } catch (error) {
    // Listing the directory first would not do, because a writer thread that is starting can still create a WAL.
    if (!isSystemError(error) || (error.code !== "ENOTEMPTY" && error.code !== "EEXIST")) throw error;
  }
}

/** Deletes a database file and its companion file, if they exist. */
export function removeDatabase(file: string, format: FileFormat): void {
  for (const each of filesOf(file, format)) rmSync(each, { force: true });
}

/** Renames a closed database file. Its companion file moves too, because a new one might not fit on the disk. */
export function renameDatabase({ from, to }: { readonly from: string; readonly to: string }, format: FileFormat): void {
  const suffix = format.companionSuffix;
  if (existsSync(from + suffix)) renameSync(from + suffix, to + suffix);
  renameSync(from, to);
}

function removeOwnFiles(directory: string, isObsolete: (name: string) => boolean): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const { name } = entry;
    if (OWN_FILE.test(name) && !entry.isDirectory() && isObsolete(name))
      rmSync(path.join(directory, name), { force: true });
  }
}

function filesOf(file: string, { companionSuffix }: FileFormat): readonly string[] {
  return [file, file + companionSuffix];
}

function parseName(name: string): Generation | undefined {
  const [, digits, extension] = /^([1-9]\d*)\.(\w+)$/.exec(name) ?? [];
  const format = [SQLITE, LMDB].find((each) => each.extension === extension);
  return format && { number: Number(digits), format };
}
