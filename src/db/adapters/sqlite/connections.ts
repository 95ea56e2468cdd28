// Opens connections to a store's SQLite file, and creates the file.
//
// While a writable connection exists, never open the database file with node:fs or with `connectReadOnly` in the same
// process. Closing any descriptor of a file releases all of the process's locks on it. Another process, such as the
// sqlite3 shell, could then delete the WAL, and later commits would be lost.
import { existsSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { inheritOwnerSync } from "../../../platform/files/index.ts";
import { sizeOf, syncNow } from "../directories.ts";
import { loadSqlite } from "./load-sqlite.ts";
import { CREATE_TABLES, PAGE_BYTES } from "./schema.ts";
import { damageError } from "./sqlite-errors.ts";
import { rewriteWal, WAL_SUFFIX, walBytes } from "./wal-file.ts";

/** How long to wait for a lock, which another program can hold when the member opens the file. */
const WAIT_FOR_LOCKS = "PRAGMA busy_timeout = 5000;";

/**
 * The settings of every connection that writes. macOS needs `fullfsync`. Automatic checkpoints are off because they
 * ignore errors. Some builds of SQLite enable `secure_delete`, which would write every freed page.
 */
export const WRITE_SETTINGS = `
  ${WAIT_FOR_LOCKS}
  PRAGMA synchronous = FULL;
  PRAGMA fullfsync = ON;
  PRAGMA wal_autocheckpoint = 0;
  PRAGMA secure_delete = OFF;
  PRAGMA temp_store = MEMORY;`;

/** A view mostly reads each page once. */
export const VIEW_CACHE_KIB = 256;

/** A new file is built under a temporary name without a journal, and switches to WAL mode when it is complete. */
export const BEGIN_BUILD = `PRAGMA journal_mode = OFF; ${CREATE_TABLES}`;
export const USE_WAL = "PRAGMA journal_mode = WAL;";

/**
 * Returns the URI for all connections to a writable file. The unix-excl VFS locks out other processes, and keeps the
 * index of the WAL in memory. The default VFS keeps it in a `-shm` file, which it cannot create on a full disk.
 */
export function writableUri(path: string): string {
  return `${pathToFileURL(path).href}?vfs=unix-excl&mode=rw`;
}

/** Opens the first connection to a file, which is created if necessary. All commits found in it are then durable. */
export function connectWritable(path: string): DatabaseSync {
  if (!existsSync(path)) createDatabase(path);
  requireWholePages(path);
  return connect(writableUri(path), (database) => {
    database.exec(WRITE_SETTINGS + USE_WAL);
    // A checkpoint overwrites pages of the database, so it survives a power failure only if the WAL does.
    rewriteWal(path);
    database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
  });
}

/** Opens an additional connection for reading, while the result of `connectWritable` is open. */
export function connectReader(path: string): DatabaseSync {
  // The `readOnly` option would disable the special locking of unix-excl.
  return connect(writableUri(path), (database) => database.exec(`${WAIT_FOR_LOCKS} PRAGMA query_only = ON`));
}

/** Opens a file without writing to the disk. The caller's lock on the data directory keeps other members out. */
export function connectReadOnly(path: string): DatabaseSync {
  // A crash can interrupt the creation of a store, which is then empty.
  if (!existsSync(path)) return connect(":memory:", (database) => database.exec(CREATE_TABLES));
  requireWholePages(path);
  // `immutable` ignores the WAL. Otherwise, the exclusive locking mode keeps the index of the WAL in memory.
  const uri = `${pathToFileURL(path).href}?${walBytes(path) > 0 ? "vfs=unix-none" : "immutable=1"}`;
  return connect(uri, (database) => database.exec("PRAGMA locking_mode = EXCLUSIVE"), { readOnly: true });
}

/** Opens a complete file that never changes, and that may be deleted while it is open. Throws if it is missing. */
export function connectImmutable(path: string): DatabaseSync {
  const setUp = (database: DatabaseSync): void => database.exec(`PRAGMA cache_size = -${VIEW_CACHE_KIB}`);
  return connect(`${pathToFileURL(path).href}?immutable=1`, setUp, { readOnly: true });
}

/** Creates a file that only its owner can read. SQLite gives the WAL the same mode and owner. */
export function createEmptyFile(path: string): void {
  writeFileSync(path, "", { mode: 0o600 });
  inheritOwnerSync(path);
}

/** Creates an empty store atomically. The caller syncs the directory. */
function createDatabase(path: string): void {
  const temporary = `${path}.new`;
  createEmptyFile(temporary);
  const build = `PRAGMA synchronous = OFF; ${BEGIN_BUILD} ${USE_WAL}`;
  connect(writableUri(temporary), (database) => database.exec(build)).close();
  syncNow(temporary);
  rmSync(path + WAL_SUFFIX, { force: true }); // SQLite would apply the WAL of a deleted file to the new one
  renameSync(temporary, path);
}

/**
 * Detects the truncated files that SQLite accepts: it initializes an empty file, and pads a partial page with zeros.
 */
function requireWholePages(path: string): void {
  const bytes = sizeOf(path);
  // A checkpoint that ran out of space can leave a partial page, but the WAL still has that page.
  const lacksPartOfPage = bytes % PAGE_BYTES !== 0 && walBytes(path) === 0;
  if (bytes < PAGE_BYTES || lacksPartOfPage) throw damageError(path, `the file was truncated to ${bytes} bytes`);
}

function connect(uri: string, setUp: (database: DatabaseSync) => void, { readOnly = false } = {}): DatabaseSync {
  const sqlite = loadSqlite();
  const database = new sqlite.DatabaseSync(uri, { readOnly });
  try {
    setUp(database);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}
