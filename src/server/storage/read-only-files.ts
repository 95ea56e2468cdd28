// Read-only access to a member's files: for backups of a stopped member, and for a member whose disk is full.
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { EngineDirectory, NodeDisk } from "../../db/adapters/index.ts";
import { isEngineName } from "../../db/replica/index.ts";
import { CorruptionError, type Recovered, Wal } from "../../db/wal/index.ts";
import type { DataLayout, MemberIdentity } from "../identity/index.ts";

interface OpenedLog {
  readonly wal: Wal;
  readonly recovered: Recovered;
}

/** Reads the WAL without repairing it. Returns an error text if it is missing or corrupt. Other errors are thrown. */
export function readLog(
  { wal: directory }: DataLayout,
  identity: MemberIdentity,
): OpenedLog | { readonly error: string; readonly isMissing: boolean } {
  if (!existsSync(directory)) return { error: `${directory} does not exist`, isMissing: true };
  try {
    const { wal, recovered } = Wal.open(new NodeDisk(directory), { identity, nonce: 0 });
    return recovered.created ? { error: `${directory} holds no log`, isMissing: true } : { wal, recovered };
  } catch (error) {
    if (error instanceof CorruptionError) return { error: error.damage, isMissing: false };
    throw error;
  }
}

export function readStores({ store }: DataLayout, identity: MemberIdentity): EngineDirectory {
  return new EngineDirectory(store, { identity, ownsName: isEngineName, isReadOnly: true, onFailure: () => undefined });
}

/** See NoteFiles. */
export function readNotes({ member }: DataLayout): { read(name: string): string | undefined } {
  return {
    read: (name) => (existsSync(path.join(member, name)) ? readFileSync(path.join(member, name), "utf8") : undefined),
  };
}
