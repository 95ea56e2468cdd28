// Reads keys and values directly from a backup file of Keelson or etcd.
import { closeSync } from "node:fs";
import { AssertionError, printable } from "../../base/index.ts";
import {
  type BackupSelection,
  BoltError,
  BoltFile,
  decodeKeyValue,
  indexBackup,
  type StoredKeyValue,
} from "../../db/mvcc/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { type BackupFile, openBackup, readAt } from "./backup-file.ts";

/** The phases of `readBackupKeys`, in order. Keys are yielded only in the last phase. */
type BackupPhase = "verifying" | "scanning" | "exporting";

interface ReadOptions extends BackupSelection {
  /** Accepts a file whose checksum is missing or wrong. */
  readonly skipHashCheck: boolean;
  readonly progress: (phase: BackupPhase, doneBytes: number, totalBytes: number) => void;
}

/**
 * Yields the selected keys in key order, reading one value at a time. Throws ServerConfigError before the first key if
 * the file cannot be opened, is corrupt, or does not contain the revision. It reads synchronously, so a running member
 * must not call it.
 */
export function* readBackupKeys(file: string, options: ReadOptions): Generator<StoredKeyValue, void, undefined> {
  const backup = openBackup(file, {
    skipHashCheck: options.skipHashCheck,
    invalid: (reason) => cannotExport(file, reason),
    progress: (doneBytes, totalBytes) => options.progress("verifying", doneBytes, totalBytes),
  });
  try {
    yield* selectedKeys(backup, options);
  } catch (error) {
    if (error instanceof AssertionError) throw cannotExport(file, "a record is corrupt; use another backup");
    throw error instanceof BoltError ? cannotExport(file, error.message) : error;
  } finally {
    closeSync(backup.descriptor);
  }
}

function* selectedKeys(
  { file, descriptor, totalBytes }: BackupFile,
  { prefix, revision, progress }: ReadOptions,
): Generator<StoredKeyValue, void, undefined> {
  let scannedBytes = 0;
  const content = new BoltFile((at, length) => {
    scannedBytes = Math.min(scannedBytes + length, totalBytes);
    progress("scanning", scannedBytes, totalBytes);
    return readAt(descriptor, { at, length: Math.min(length, totalBytes - at) });
  });
  const index = indexBackup(content, { prefix, revision });
  if ("available" in index) {
    const { oldest, newest } = index.available;
    const advice = `choose one of those, or use ${revision < oldest ? "an older" : "a newer"} backup`;
    throw cannotExport(file, `it contains revisions ${oldest} to ${newest}, but not revision ${revision}; ${advice}`);
  }
  const selectedBytes = index.records.reduce((sum, { length }) => sum + length, 0);
  let exportedBytes = 0;
  for (const position of index.records) {
    progress("exporting", exportedBytes, selectedBytes);
    const record = readAt(descriptor, position);
    if (record.length < position.length) throw cannotExport(file, "it was truncated during the export");
    yield decodeKeyValue(record);
    exportedBytes += record.length;
  }
}

function cannotExport(file: string, reason: string): ServerConfigError {
  return new ServerConfigError(`cannot export from ${printable(file)}: ${reason}`);
}
