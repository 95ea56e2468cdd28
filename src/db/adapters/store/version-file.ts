// The version file of a store directory. It names the format and the owner, so that a member never opens a foreign or
// newer store.
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeSync } from "node:fs";
import path from "node:path";
import * as z from "zod";
import { inheritOwnerSync } from "../../../platform/files/index.ts";
import { CorruptionError, type Identity, IncompatibleError } from "../../wal/index.ts";
import { replaceFile, syncNow } from "../directories.ts";

const VERSION_FILE = "version";
/**
 * The directory may contain SQLite files. Releases that know only versions 1 and 2, which use lmdb, must reject it: they
 * would delete those files, because they do not know their names.
 */
const SQLITE_VERSION = 3;
const FILE_MODE = 0o600;

/** Fields are only ever added, so every release can read these. The IDs are hexadecimal. */
const CONTENT = z.object({ product: z.string(), version: z.int(), clusterId: z.string(), memberId: z.string() });
const PRODUCT = "keelson store";

/**
 * Prepares `directory` for writing: checks its version file and raises the version, or writes the file if the directory
 * is empty. Throws IncompatibleError if the directory has a newer format, belongs to another member or isn't a store,
 * and CorruptionError if the file is corrupt. System errors pass through.
 */
export function claimDirectory(directory: string, identity: Identity, entries: readonly string[]): void {
  if (existsSync(path.join(directory, VERSION_FILE))) {
    if (requireOwner(directory, identity) < SQLITE_VERSION) adoptDirectory(directory, identity);
    return;
  }
  const foreign = entries.find((name) => !name.endsWith(".new"));
  if (foreign !== undefined)
    throw new IncompatibleError(
      `${directory} holds ${foreign} but no file "${VERSION_FILE}": it is not a store of this program`,
    );
  adoptDirectory(directory, identity);
}

/** Writes the current version file, whatever else `directory` contains. Throws system errors. */
export function adoptDirectory(directory: string, identity: Identity): void {
  writeVersion(path.join(directory, VERSION_FILE), identity);
}

/** Raises the version of `directory` to SQLITE_VERSION, durably. Rejects with system errors. */
export function allowSqlite(directory: string, identity: Identity): Promise<void> {
  return replaceFile(path.join(directory, VERSION_FILE), versionText(identity));
}

/**
 * Checks the version file of `directory`, which must exist, and returns the format version. Throws like claimDirectory.
 */
export function requireOwner(directory: string, identity: Identity): number {
  const file = path.join(directory, VERSION_FILE);
  return checkContent(file, readFileSync(file, "utf8"), identity);
}

export function isVersionFile(name: string): boolean {
  return name === VERSION_FILE || name === `${VERSION_FILE}.new`;
}

function versionText(identity: Identity): string {
  return `${JSON.stringify({ product: PRODUCT, version: SQLITE_VERSION, ...formatIdentity(identity) })}\n`;
}

function writeVersion(file: string, identity: Identity): void {
  const temporary = `${file}.new`;
  const descriptor = openSync(temporary, "w", FILE_MODE);
  inheritOwnerSync(temporary);
  try {
    writeSync(descriptor, versionText(identity));
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  renameSync(temporary, file);
  syncNow(path.dirname(file));
}

/** Returns the format version. */
function checkContent(file: string, text: string, identity: Identity): number {
  const { success, data: content } = CONTENT.safeParse(tryParseJson(text));
  if (!success || content.product !== PRODUCT) throw new CorruptionError(file, "not a valid Keelson version file");
  if (content.version < 1 || content.version > SQLITE_VERSION) {
    const known = `this program reads versions 1 to ${SQLITE_VERSION}`;
    throw new IncompatibleError(
      `${file} says format version ${content.version}; ${known}. Start the version that wrote it`,
    );
  }
  const own = formatIdentity(identity);
  if (content.clusterId === own.clusterId && content.memberId === own.memberId) return content.version;
  const [theirs, ours] = [content, own].map((owner) => `member ${owner.memberId} of cluster ${owner.clusterId}`);
  throw new IncompatibleError(
    `${path.dirname(file)} belongs to ${theirs}, not to ${ours}. Give this member its own data directory`,
  );
}

function formatIdentity({ clusterId, memberId }: Identity): { readonly clusterId: string; readonly memberId: string } {
  return { clusterId: clusterId.toString(16).padStart(16, "0"), memberId: memberId.toString(16).padStart(16, "0") };
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
