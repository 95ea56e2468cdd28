// Recognizes the files of a log. Its directory may also contain the operator's files, which must never be deleted.
import { numberOfSegment, segmentName } from "./segment.ts";
import { placeOfSnapshot } from "./snapshot-file.ts";
import { MARK_FILE } from "./synced-mark.ts";

/** The preallocated next segment. */
export const SPARE_FILE = "spare.new";
/**
 * The spare's name until it is synced. A restart must not keep a file whose sync may have failed, because on ext4 later
 * writes to such blocks can be lost too. No segment has the number 0, and every release deletes this file at startup.
 */
export const UNSYNCED_SPARE_FILE = `${segmentName(0)}.new`;

/** Whether a log creates files of this name. */
export function isLogFile(name: string): boolean {
  if (name === SPARE_FILE) return true;
  const finalName = name.replace(/\.new$/, "");
  return (
    finalName === MARK_FILE || numberOfSegment(finalName) !== undefined || placeOfSnapshot(finalName) !== undefined
  );
}

/** Whether the name is that of an unfinished log file, which recovery does not need. */
export function isTemporaryLogFile(name: string): boolean {
  return name.endsWith(".new") && isLogFile(name);
}
