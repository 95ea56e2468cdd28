// Quarantines a removed member's files, so that a new member can use its directories. Nothing is deleted.

import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { type DataLayout, isData } from "./layout.ts";
import { outlastsRepairs } from "./quarantine.ts";

/** Returns the quarantine directory, `member.LABEL`. The result is stable across crashes until `moveAside` finishes. */
export function asideDirectory({ member, identity }: DataLayout, label: string, files: FileSystem): string {
  let aside = `${member}.${label}`;
  // The name may be taken if the same files were restored from a volume snapshot.
  for (let n = 2; files.exists(path.join(aside, path.basename(identity))); n++) aside = `${member}.${label}-${n}`;
  return aside;
}

/**
 * Moves the member's files to `aside`. The locks stay in place. The identity moves last, so that a start after a crash
 * finds a removed member again, and moves the rest.
 */
export async function moveAside(layout: DataLayout, aside: string, files: FileSystem): Promise<void> {
  const { member, wal, identity } = layout;
  // --wal-dir may be the data directory itself.
  const lasting = files
    .list(wal)
    .map((name) => path.join(wal, name))
    .filter((file) => outlastsRepairs(layout, file));
  await moveFiles(wal, { to: path.join(aside, "wal"), except: [identity, ...lasting] }, files);
  await moveFiles(member, { to: aside, except: [identity, wal] }, files);
  await moveFiles(member, { to: aside, except: [wal] }, files);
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
