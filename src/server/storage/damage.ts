// The errors of a start that prove the member's files damaged, as opposed to a failing or full disk.
import { CorruptionError } from "../../db/wal/index.ts";
import { ServerConfigError } from "../config/config-error.ts";

/** The log existed, and has disappeared. */
export class LostLogError extends ServerConfigError {}

/** The damage that an error reports, in words and without advice. Undefined: it reports none. */
export function damageIn(error: unknown): string | undefined {
  if (error instanceof CorruptionError) return error.damage;
  return error instanceof LostLogError ? "the log is missing" : undefined;
}
