// The errors of a start that prove the member's files damaged, as opposed to a failing or full disk.
import { CorruptionError, StorageError } from "../../db/wal/index.ts";
import { ServerConfigError } from "../config/config-error.ts";

/** lmdb's errors for a page that isn't what its tree says. */
const BAD_PAGE = /\bMDB_(PAGE_NOTFOUND|CORRUPTED|INVALID)\b/;

/** The log existed, and has disappeared. */
export class LostLogError extends ServerConfigError {}

/** The damage that an error reports, in words and without advice. Undefined: it reports none. */
export function damageIn(error: unknown): string | undefined {
  if (error instanceof CorruptionError) return error.damage;
  if (error instanceof LostLogError) return "the log is missing";
  return error instanceof StorageError && BAD_PAGE.test(error.message) ? error.message : undefined;
}
