// The random id of an empty data directory under --initial-cluster-state=auto. Other seeds may begin a cluster with it, so it must survive a crash.
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { syncNow } from "../../db/adapters/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { DataLayout } from "./bootstrap.ts";
import { writeDurably } from "./identity-file.ts";

type Directory = Pick<DataLayout, "member">;

/** Draws the id at the first call for a directory. Throws ServerConfigError if its file is damaged. */
export function drawnId(layout: Directory): bigint {
  const file = fileIn(layout);
  if (!existsSync(file)) writeDurably(file, `${randomBytes(8).toString("hex")}\n`);
  const text = readFileSync(file, "utf8");
  if (!/^[0-9a-f]{16}\n$/.test(text)) throw new ServerConfigError(`${file} is damaged; delete it`);
  return BigInt(`0x${text.trim()}`);
}

/** Call it once the identity is on disk. If that were lost later, the member must not begin under the same id again. */
export function forgetDrawnId(layout: Directory): void {
  const file = fileIn(layout);
  if (!existsSync(file)) return;
  rmSync(file);
  syncNow(layout.member);
}

function fileIn({ member }: Directory): string {
  return path.join(member, "drawn-id");
}
