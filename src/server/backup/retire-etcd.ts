// The measures that keep etcd out of a directory that has become Keelson's. etcd would serve its outdated files, and a
// job that copies member/snap/db would back them up forever. Nothing is deleted.
//
// Moving the files aside isn't enough, because etcd would begin an empty cluster. So member/snap becomes a text file,
// the note: etcd exits if it can't create that directory, and no path below it exists.
//
// That takes several steps, and between them etcd might start with only some of its files. So a single step blocks it
// first: etcd tests whether it can write to `member` by creating the file .touch, and a directory of that name fails
// the test. After a crash that directory also tells the next start to finish the steps.
import { existsSync, readdirSync, rmSync, statSync } from "node:fs";
import path from "node:path";
import { isSystemError } from "../../base/index.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { type DataLayout, isData } from "../identity/index.ts";
import type { Logger } from "../log/log.ts";
import { etcdDirectoriesOf } from "./etcd-member.ts";
import { isOfEtcdLog } from "./restore-etcd-log.ts";

const NOTE = "This directory was migrated to Keelson. This file keeps etcd from starting here.\n";

/** Durably keeps etcd from starting, in one step. */
export function blockEtcd(layout: DataLayout): void {
  const blocker = blockerOf(layout);
  if (!isDirectory(blocker)) rmSync(blocker, { force: true }); // a killed etcd may have left its file
  NODE_FILES.makeDirectory(blocker);
}

/** Undoes `blockEtcd`. */
export function unblockEtcd(layout: DataLayout): void {
  if (isDirectory(blockerOf(layout))) rmSync(blockerOf(layout), { recursive: true });
}

/** Whether `retireEtcdFiles` has work to do. */
export function hasEtcdFiles(layout: DataLayout): boolean {
  return [etcdDirectoriesOf(layout).snap, blockerOf(layout)].some(isDirectory) || etcdLogIn(layout).length > 0;
}

/**
 * Renames member/snap to member/snap.etcd, moves etcd's log into a subdirectory `etcd`, and leaves the note. No file
 * is copied. A failure is only logged, because the member doesn't need these files.
 */
export function retireEtcdFiles(layout: DataLayout, log: Logger): void {
  try {
    blockEtcd(layout);
    const moved = { log: moveLog(layout), store: moveStore(layout) };
    leaveNote(layout);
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
export function leaveNote(layout: DataLayout): void {
  NODE_FILES.write(etcdDirectoriesOf(layout).snap, NOTE);
  NODE_FILES.sync(layout.member);
}

/** Undoes `leaveNote`. */
export function removeNote(layout: DataLayout): void {
  const { snap } = etcdDirectoriesOf(layout);
  if (!isDirectory(snap)) rmSync(snap, { force: true });
}

/** Returns where the log is now; undefined if there was none to move. */
function moveLog(layout: DataLayout): string | undefined {
  const names = etcdLogIn(layout);
  if (names.length === 0) return undefined;
  const aside = path.join(layout.wal, "etcd");
  NODE_FILES.makeDirectory(aside);
  for (const name of names) NODE_FILES.rename(path.join(layout.wal, name), path.join(aside, name));
  for (const directory of [aside, layout.wal]) NODE_FILES.sync(directory);
  return aside;
}

/** As `moveLog`. An etcd that was blocked may still have created member/snap again, so the name may be taken. */
function moveStore(layout: DataLayout): string | undefined {
  const { snap } = etcdDirectoriesOf(layout);
  if (!isDirectory(snap)) return undefined;
  let aside = `${snap}.etcd`;
  for (let n = 2; existsSync(aside); n++) aside = `${snap}.etcd-${n}`;
  NODE_FILES.rename(snap, aside);
  return aside;
}

/** The files of etcd's log beside Keelson's. If they are alone, --wal-dir is wrong, and they aren't ours to move. */
function etcdLogIn({ wal }: DataLayout): readonly string[] {
  const names = isDirectory(wal) ? readdirSync(wal).filter(isData) : [];
  return names.every(isOfEtcdLog) ? [] : names.filter(isOfEtcdLog);
}

function blockerOf({ member }: DataLayout): string {
  return path.join(member, ".touch");
}

function isDirectory(file: string): boolean {
  return existsSync(file) && statSync(file).isDirectory();
}
