// Conversion of system errors into the errors that stop a member.
import { messageOf } from "../../base/index.ts";
import { CorruptionError, IncompatibleError, StorageError } from "../wal/index.ts";

/**
 * A StorageError "cannot `action`: `cause`". An error of the storage layer already has such a line, and is returned as
 * it is.
 */
export function storageError(action: string, cause: unknown): StorageError | CorruptionError | IncompatibleError {
  if (cause instanceof StorageError || cause instanceof CorruptionError || cause instanceof IncompatibleError)
    return cause;
  return new StorageError(`cannot ${action}: ${messageOf(cause)}`, { cause });
}

/** Calls `run`, and converts what it throws with `storageError`. */
export function withStorageError<Result>(action: string, run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    throw storageError(action, error);
  }
}
