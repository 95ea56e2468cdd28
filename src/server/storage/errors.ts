// Explains in one line why a member can't use its files, with the data directory. Other errors are bugs, and keep their stack trace.
import { isSystemError } from "../../base/index.ts";
import { CorruptionError, IncompatibleError, StorageError } from "../../db/wal/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";

/** A ServerConfigError for damaged files, a data directory in use, or a failed system call; any other error unchanged. */
export function startError(error: unknown, { dataDir }: Pick<ServerConfig, "dataDir">): unknown {
  const isAboutFiles =
    error instanceof CorruptionError || error instanceof IncompatibleError || error instanceof StorageError;
  if (isAboutFiles || isSystemError(error)) return new ServerConfigError(`--data-dir ${dataDir}: ${error.message}`);
  return error;
}
