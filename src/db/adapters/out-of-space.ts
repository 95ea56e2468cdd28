// Recognizes the system errors that report a lack of disk space.
import { constants } from "node:os";
import { StorageError } from "../wal/index.ts";

/** The disk is full, or the file exceeds `ulimit -f`. */
const OUT_OF_SPACE_CODES: readonly unknown[] = ["ENOSPC", "EFBIG"];

/** Accepts a system error, or a StorageError that wraps one. */
export function isOutOfSpace(error: unknown): boolean {
  const cause = error instanceof StorageError ? error.cause : error;
  if (!(cause instanceof Error)) return false;
  const { code, errno }: NodeJS.ErrnoException = cause;
  // Node has no code for an exceeded disk quota. It reports "Unknown system error -122".
  return OUT_OF_SPACE_CODES.includes(code) || errno === -constants.errno.EDQUOT;
}
