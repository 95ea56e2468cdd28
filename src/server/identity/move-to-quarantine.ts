// Quarantines a removed member's files, so that a new member can use its directories. Nothing is deleted.

import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { type DataLayout, isData } from "./layout.ts";
import { survivesRepairs } from "./quarantine.ts";

/**
 * Returns the quarantine directory, `member.LABEL`. The result is stable across crashes until `moveToQuarantine`
 * finishes.
 */
export function quarantinePath({ member, identity }: DataLayout, label: string, files: FileSystem): string {
  let target = `${member}.${label}`;
  // The name may be taken if the same files were restored from a volume snapshot.
  for (let n = 2; files.exists(path.join(target, path.basename(identity))); n++) target = `${member}.${label}-${n}`;
  return target;
}

/**
 * Moves the member's files to `quarantineDir`. The locks stay in place. The identity moves last, so that a start after
 * a crash finds a removed member again, and moves the rest.
 */
export async function moveToQuarantine(layout: DataLayout, quarantineDir: string, files: FileSystem): Promise<void> {
  const { member, wal, identity } = layout;
  // --wal-dir may be the data directory itself.
  const keptFiles = files
    .list(wal)
    .map((name) => path.join(wal, name))
    .filter((file) => survivesRepairs(layout, file));
  await moveFiles(wal, { to: path.join(quarantineDir, "wal"), except: [identity, ...keptFiles] }, files);
  await moveFiles(member, { to: quarantineDir, except: [identity, wal] }, files);
  await moveFiles(member, { to: quarantineDir, except: [wal] }, files);
}

async function moveFiles(
  directory: string,
  { to, except }: { readonly to: string; readonly except: readonly string[] },
  files: FileSystem,
): Promise<void> {
  files.makeDirectory(to);
  for (const name of files.list(directory).filter(isData)) {
    const [source, target] = [path.join(directory, name), path.join(to, name)];
    // --wal-dir may contain `member`, or lie below it.
    if ([...except, to].some((kept) => `${kept}${path.sep}`.startsWith(`${source}${path.sep}`))) continue;
    await files.move(source, target);
  }
  files.sync(to);
  files.sync(directory);
}
