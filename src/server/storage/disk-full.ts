// Distinguishes a full disk from other failures: a member can still serve what is on it (read-only-server.ts).
import { fullnessOf } from "../../db/adapters/index.ts";
import { StorageError } from "../../db/wal/index.ts";

/** The system's errors for missing space: on the disk, in a quota, or under `ulimit -f`. */
const CODES: readonly unknown[] = ["ENOSPC", "EDQUOT", "EFBIG"];

class DiskFullError extends StorageError {}

/** Throws if a member with its files in `directory` would soon fail to write. */
export function requireRoom(directory: string): void {
  const fullness = fullnessOf(directory);
  if (fullness !== undefined) throw new DiskFullError(`cannot write to ${directory}: ${fullness}`);
}

/** Whether a full disk kept a member from starting. */
export function isDiskFull(error: unknown): boolean {
  const cause = error instanceof StorageError ? error.cause : error;
  return error instanceof DiskFullError || (cause instanceof Error && "code" in cause && CODES.includes(cause.code));
}
