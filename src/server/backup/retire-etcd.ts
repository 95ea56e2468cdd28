// Prevents etcd from using a directory that was migrated to Keelson. Otherwise etcd would serve stale data, and a job
// that copies member/snap/db would keep backing up that data. Nothing is deleted.
//
// Moving etcd's files is not enough, because etcd would then bootstrap an empty cluster. So member/snap is replaced
// with a text file (NOTE). etcd exits if it can't create that directory, and member/snap/db no longer exists.
//
// This takes several steps, and etcd must not start between them with only some of its files. So one atomic step blocks
// etcd first. etcd checks that `member` is writable by creating the file .touch, and a directory of that name makes the
// check fail. After a crash, that directory also tells Keelson to finish the remaining steps at startup.
import { existsSync, readdirSync, rmSync, statSync } from "node:fs";
import path from "node:path";
import { isSystemError } from "../../base/index.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { type DataLayout, isData } from "../identity/index.ts";
import type { Logger } from "../log/log.ts";
import { etcdDirectoriesOf } from "./etcd-member.ts";
import { isEtcdWalFile } from "./restore-etcd-log.ts";

const NOTE = "This directory was migrated to Keelson. This file keeps etcd from starting here.\n";

/** Durably keeps etcd from starting, in one step. */
export function blockEtcd(layout: DataLayout): void {
  const blocker = blockerPath(layout);
  if (!isDirectory(blocker)) rmSync(blocker, { force: true }); // a killed etcd may have left its file
  NODE_FILES.makeDirectory(blocker);
}

/** Undoes `blockEtcd`. */
export function unblockEtcd(layout: DataLayout): void {
  if (isDirectory(blockerPath(layout))) rmSync(blockerPath(layout), { recursive: true });
}

/** Whether `retireEtcdFiles` has work to do. */
export function hasEtcdFiles(layout: DataLayout): boolean {
  return [etcdDirectoriesOf(layout).snap, blockerPath(layout)].some(isDirectory) || listEtcdWalFiles(layout).length > 0;
}

/**
 * Renames member/snap to member/snap.etcd, moves etcd's log into a subdirectory `etcd`, and leaves the note. No file
 * is copied. A failure is only logged, because the member doesn't need these files.
 */
export function retireEtcdFiles(layout: DataLayout, log: Logger): void {
  try {
    blockEtcd(layout);
    const moved = { log: moveLog(layout), store: moveStore(layout) };
    writeMigrationNote(layout);
    unblockEtcd(layout);
    log.info(moved, "moved etcd's files aside; etcd now refuses this directory");
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log.warn(
      { error: error.message },
      "cannot move etcd's outdated files aside; never start etcd with them, and don't back them up",
    );
  }
}

/** Durably keeps etcd out of a directory that has no member/snap. */
export function writeMigrationNote(layout: DataLayout): void {
  NODE_FILES.write(etcdDirectoriesOf(layout).snap, NOTE);
  NODE_FILES.sync(layout.member);
}

/** Undoes `writeMigrationNote`. */
export function removeMigrationNote(layout: DataLayout): void {
  const { snap } = etcdDirectoriesOf(layout);
  if (!isDirectory(snap)) rmSync(snap, { force: true });
}

/** Moves etcd's WAL, and returns its new location, or undefined if there was nothing to move. */
function moveLog(layout: DataLayout): string | undefined {
  const names = listEtcdWalFiles(layout);
  if (names.length === 0) return undefined;
  const target = path.join(layout.wal, "etcd");
  NODE_FILES.makeDirectory(target);
  for (const name of names) NODE_FILES.rename(path.join(layout.wal, name), path.join(target, name));
  for (const directory of [target, layout.wal]) NODE_FILES.sync(directory);
  return target;
}

/** Like `moveLog`, for the store. The target name may be taken, because a blocked etcd can recreate member/snap. */
function moveStore(layout: DataLayout): string | undefined {
  const { snap } = etcdDirectoriesOf(layout);
  if (!isDirectory(snap)) return undefined;
  let target = `${snap}.etcd`;
  for (let n = 2; existsSync(target); n++) target = `${snap}.etcd-${n}`;
  NODE_FILES.rename(snap, target);
  return target;
}

/**
 * Returns the names of etcd's WAL files. Returns none if the directory has no Keelson files, because --wal-dir then
 * points to the wrong directory.
 */
function listEtcdWalFiles({ wal }: DataLayout): readonly string[] {
  const names = isDirectory(wal) ? readdirSync(wal).filter(isData) : [];
  return names.every(isEtcdWalFile) ? [] : names.filter(isEtcdWalFile);
}

function blockerPath({ member }: DataLayout): string {
  return path.join(member, ".touch");
}

function isDirectory(file: string): boolean {
  return existsSync(file) && statSync(file).isDirectory();
}
