// Observes which storage engine a member uses.
import { globSync } from "node:fs";
import path from "node:path";
import { eventually } from "../eventually.ts";
import { fetchText } from "./auto-cluster.ts";
import type { MemberProcess } from "./member-process.ts";

/** Returns the engine that the member reports in its metrics. */
export async function engineOf(member: MemberProcess): Promise<string | undefined> {
  return /^keelson_store_engine_info\{engine="(\w+)"\} 1$/m.exec(await fetchText(member, "/metrics"))?.[1];
}

/** Lists the database files in a data directory, including unfinished copies. */
export function storeFilesIn(dataDir: string): string[] {
  return globSync("*/*.{mdb,sqlite,new}", { cwd: path.join(dataDir, "member", "store") }).sort();
}

export function hasOnlySqlite(dataDir: string): boolean {
  const files = storeFilesIn(dataDir);
  return files.length > 0 && files.every((file) => file.endsWith(".sqlite"));
}

/** Waits until the member uses SQLite, and has deleted its lmdb file. */
export async function converted(member: MemberProcess): Promise<void> {
  await eventually(
    `${member.name} has converted its store`,
    async () => (await engineOf(member)) === "sqlite" && hasOnlySqlite(member.dataDir),
  );
}
