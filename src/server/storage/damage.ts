// Distinguishes startup errors that indicate corrupt data files from those caused by a failing or full disk.
import { CorruptionError } from "../../db/wal/index.ts";
import { ServerConfigError } from "../config/config-error.ts";

/** Thrown if a member that once had a WAL no longer has one. */
export class LostLogError extends ServerConfigError {}

/** Describes the corruption that an error reports, without advice. Returns undefined for other errors. */
export function describeDamage(error: unknown): string | undefined {
  if (error instanceof CorruptionError) return error.damage;
  return error instanceof LostLogError ? "the log is missing" : undefined;
}
