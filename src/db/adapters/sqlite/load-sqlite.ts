// Loads node:sqlite, which a build of Node may omit.
import type * as Sqlite from "node:sqlite";

/**
 * Returns the module's database class. Throws if this build of Node lacks the module.
 *
 * The writer thread runs the source text of this function, so the function must not use other names from this file.
 */
export function loadSqlite(): Pick<typeof Sqlite, "DatabaseSync"> {
  const sqlite: typeof Sqlite | undefined = process.getBuiltinModule("node:sqlite");
  // The name DatabaseSync is deprecated (DEP0210), but early releases of Node 26 have no other.
  if (sqlite !== undefined) return { DatabaseSync: Reflect.get(sqlite, "Database") ?? sqlite.DatabaseSync };
  throw new Error(
    `this build of Node (${process.execPath}) has no node:sqlite; run Keelson with another one, for example from nodejs.org`,
  );
}
