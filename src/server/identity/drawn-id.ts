// The random id of an empty data directory under --initial-cluster-state=auto. Other seeds may begin a cluster with it,
// so it must survive a crash.
import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { writeDurably } from "./durable-file.ts";
import type { DataLayout } from "./layout.ts";

type Directory = Pick<DataLayout, "member">;

/** Draws the id at the first call for a directory. Throws ServerConfigError if its file is damaged. */
export function ensureDrawnId(layout: Directory, files: FileSystem, runtime: Runtime): bigint {
  const present = readDrawnId(layout, files);
  if (present !== undefined) return present;
  const id = drawId(runtime);
  writeDurably(fileIn(layout), `${id.toString(16).padStart(16, "0")}\n`, files);
  return id;
}

/** 64 random bits. */
export function drawId({ randomBytes }: Runtime): bigint {
  return randomBytes(8).readBigUInt64BE();
}

/** Undefined if the directory has none. Throws ServerConfigError if its file is damaged. */
export function readDrawnId(layout: Directory, files: Pick<FileSystem, "exists" | "read">): bigint | undefined {
  const file = fileIn(layout);
  if (!files.exists(file)) return undefined;
  const text = files.read(file);
  if (!/^[0-9a-f]{16}\n$/.test(text)) throw new ServerConfigError(`${file} is damaged; delete it`);
  return BigInt(`0x${text.trim()}`);
}

/** Call it once the identity is on disk. If that were lost later, the member must not begin under the same id again. */
export function forgetDrawnId(layout: Directory, files: FileSystem): void {
  const file = fileIn(layout);
  if (!files.exists(file)) return;
  files.remove(file);
  files.sync(layout.member);
}

function fileIn({ member }: Directory): string {
  return path.join(member, "drawn-id");
}
