// Conversion of system errors into the errors that stop a member.
import { constants } from "node:os";
import { messageOf } from "../../base/index.ts";
import { CorruptionError, IncompatibleError, StorageError } from "../wal/index.ts";

/** Node has no name for this error, and reports it as "Unknown system error -122". */
const QUOTA_EXCEEDED = { errno: constants.errno.EDQUOT, text: "EDQUOT: disk quota exceeded" } as const;
const UNNAMED_QUOTA_ERROR = new RegExp(`(Unknown system error -${QUOTA_EXCEEDED.errno}\\b(: )?)+`);

/**
 * Wraps `cause` in a StorageError with the message "cannot `action`: `cause`". Storage layer errors are returned
 * unchanged.
 */
export function storageError(action: string, cause: unknown): StorageError | CorruptionError | IncompatibleError {
  if (cause instanceof StorageError || cause instanceof CorruptionError || cause instanceof IncompatibleError)
    return cause;
  const reason = messageOf(cause).replace(UNNAMED_QUOTA_ERROR, QUOTA_EXCEEDED.text);
  return new StorageError(`cannot ${action}: ${reason}`, { cause });
}

/** Calls `run`, and converts what it throws with `storageError`. */
export function withStorageError<Result>(action: string, run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    throw storageError(action, error);
  }
}
