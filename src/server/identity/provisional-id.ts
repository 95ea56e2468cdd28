// The provisional member ID that an empty data directory gets under --initial-cluster-state=auto. The ID is random.
// Other initial members may bootstrap a cluster that includes it, so it must survive a crash.
import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { writeDurably } from "./durable-file.ts";
import type { DataLayout } from "./layout.ts";

type Directory = Pick<DataLayout, "member">;

/** Returns the provisional ID, generating and storing it if needed. Throws ServerConfigError if its file is corrupt. */
export function ensureProvisionalId(layout: Directory, files: FileSystem, runtime: Runtime): bigint {
  const present = readProvisionalId(layout, files);
  if (present !== undefined) return present;
  const id = randomId64(runtime);
  writeDurably(provisionalIdPath(layout), `${id.toString(16).padStart(16, "0")}\n`, files);
  return id;
}

/** Returns a random 64-bit ID. */
export function randomId64({ randomBytes }: Runtime): bigint {
  return randomBytes(8).readBigUInt64BE();
}

/** Returns the provisional ID, or undefined if there is none. Throws ServerConfigError if its file is corrupt. */
export function readProvisionalId(layout: Directory, files: Pick<FileSystem, "exists" | "read">): bigint | undefined {
  const file = provisionalIdPath(layout);
  if (!files.exists(file)) return undefined;
  const text = files.read(file);
  if (!/^[0-9a-f]{16}\n$/.test(text)) throw new ServerConfigError(`${file} is damaged; delete it`);
  return BigInt(`0x${text.trim()}`);
}

/**
 * Deletes the provisional ID. Call this once the identity file is durable, so that the member cannot reuse the ID if
 * that file is lost later.
 */
export function deleteProvisionalId(layout: Directory, files: FileSystem): void {
  const file = provisionalIdPath(layout);
  if (!files.exists(file)) return;
  files.remove(file);
  files.sync(layout.member);
}

function provisionalIdPath({ member }: Directory): string {
  return path.join(member, "drawn-id");
}
