// The file system interface that a member uses for small files and directories at startup, and its Node implementation.

import { readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { cp, lstat, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { isSystemError } from "../../../base/index.ts";
import { inheritOwner, inheritOwnerSync } from "../../../platform/files/index.ts";
import { freeBytes, makeDirectory, syncNow } from "../directories.ts";

/**
 * Paths are absolute, and failures are system errors. A file's text is durable only after a sync of the file, and its
 * name only after a sync of its directory.
 */
export interface FileSystem {
  exists(path: string): boolean;
  list(directory: string): readonly string[];
  read(file: string): string;
  /** Creates or overwrites a file that only its owner can read. */
  write(file: string, text: string): void;
  sync(path: string): void;
  /** Renames atomically within one file system, and replaces any file of the new name. */
  rename(from: string, to: string): void;
  /** Moves a file or a directory. Between file systems it copies, which is slow and isn't atomic. */
  move(from: string, to: string): Promise<void>;
  remove(file: string): void;
  /** Creates a directory and its parents durably, unless it exists. */
  makeDirectory(directory: string): void;
  /** Deletes a directory with all its files, if it exists. This is slow, and isn't atomic. */
  removeTree(directory: string): Promise<void>;
  /** The bytes that a file, or a directory with all its files, takes on disk. 0 if it doesn't exist. */
  sizeOf(path: string): Promise<number>;
  /** The free bytes of a directory's file system. */
  freeBytes(directory: string): number;
  /** Returns an identifier that changes if the directory is replaced or another file system is mounted over it. */
  inodeOf(directory: string): string;
  /** When a file was last written, in ms since 1970. */
  modifiedMs(file: string): number;
}

const OWNER_ONLY = 0o600;
/** The unit of `blocks` in stat(2). */
const BLOCK_BYTES = 512;

export const NODE_FILES: FileSystem = {
  // Don't use existsSync, which reports an I/O error as a missing file.
  exists: (path) => statSync(path, { throwIfNoEntry: false }) !== undefined,
  list: (directory) => readdirSync(directory),
  read: (file) => readFileSync(file, "utf8"),
  write(file, text) {
    try {
      writeFileSync(file, text, { mode: OWNER_ONLY });
    } finally {
      inheritOwnerSync(file); // even a failed write may leave an empty file
    }
  },
  sync: syncNow,
  rename: (from, to) => renameSync(from, to),
  async move(from, to) {
    try {
      await rename(from, to);
    } catch (error) {
      if (!isSystemError(error) || error.code !== "EXDEV") throw error;
      await cp(from, to, { recursive: true });
      await inheritOwners(to);
      await rm(from, { recursive: true });
    }
  },
  remove: (file) => rmSync(file),
  makeDirectory,
  removeTree: (directory) => rm(directory, { recursive: true, force: true }),
  sizeOf,
  freeBytes,
  inodeOf(directory) {
    const { dev, ino } = statSync(directory, { bigint: true });
    return `${dev}:${ino}`;
  },
  modifiedMs: (file) => statSync(file).mtimeMs,
};

async function inheritOwners(path: string): Promise<void> {
  await inheritOwner(path);
  if ((await lstat(path)).isDirectory()) for (const name of await readdir(path)) await inheritOwners(join(path, name));
}

/** Returns the disk usage of a path, ignoring files that are deleted during the scan. */
async function sizeOf(path: string): Promise<number> {
  try {
    const stats = await lstat(path);
    let bytes = stats.blocks * BLOCK_BYTES;
    if (stats.isDirectory()) for (const name of await readdir(path)) bytes += await sizeOf(join(path, name));
    return bytes;
  } catch (error) {
    if (isSystemError(error) && error.code === "ENOENT") return 0;
    throw error;
  }
}
