// Loads node:sqlite, which a build of Node may omit.
import type * as Sqlite from "node:sqlite";

/**
 * Returns the module. Throws if this build of Node lacks it.
 *
 * The writer thread runs the source text of this function, so the function must not use other names from this file.
 */
export function loadSqlite(): typeof Sqlite {
  const sqlite: typeof Sqlite | undefined = process.getBuiltinModule("node:sqlite");
  if (sqlite !== undefined) return sqlite;
  throw new Error(
    `this build of Node (${process.execPath}) has no node:sqlite; run Keelson with another one, for example from nodejs.org`,
  );
}
