// Observes which storage engine a member uses.
import { globSync } from "node:fs";
import path from "node:path";

/** Lists the database files in a data directory, including unfinished copies. */
export function storeFilesIn(dataDir: string): string[] {
  return globSync("*/*.{mdb,sqlite,new}", { cwd: path.join(dataDir, "member", "store") }).sort();
}

export function hasOnlySqlite(dataDir: string): boolean {
  const files = storeFilesIn(dataDir);
  return files.length > 0 && files.every((file) => file.endsWith(".sqlite"));
}
