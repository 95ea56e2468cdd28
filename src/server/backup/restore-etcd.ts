// Imports an etcd data directory that was created by `etcdctl snapshot restore`, or that belongs to a cleanly stopped
// single-member cluster.
//
// Keelson's files are created next to etcd's, under different names. Writing the identity file commits the import:
// after an earlier crash, the next startup repeats the import. Once that file exists, etcd's files are obsolete, and
// are moved out of the way (retire-etcd.ts).
import { existsSync, readdirSync, rmdirSync } from "node:fs";
import { messageOf } from "../../base/index.ts";
import { deriveClusterId, idText } from "../../db/member/index.ts";
import { RESERVE_MIB } from "../../db/mvcc/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import {
  type DataLayout,
  type MemberIdentity,
  MemberRecord,
  readIdentity,
  unstartedMember,
} from "../identity/index.ts";
import type { Logger } from "../log/log.ts";
import type { AskPeers } from "../peers/index.ts";
import { askOthers } from "../start/bootstrap.ts";
import { requireNeverStarted } from "../start/data-loss.ts";
import { startError } from "../storage/errors.ts";
import {
  EtcdMember,
  etcdDirectoriesOf,
  etcdStorePath,
  IN_USE_BY_ETCD,
  isEtcdRunning,
  WAL_DIR_ADVICE,
} from "./etcd-member.ts";
import { fillDirectory, removeRestoredFiles } from "./restore.ts";
import { etcdSegments } from "./restore-etcd-log.ts";
import { blockEtcd, hasEtcdFiles, retireEtcdFiles, unblockEtcd } from "./retire-etcd.ts";

const WRITTEN_BY_ETCD =
  "etcd has written to this directory since its migration to Keelson. This member lacks those writes; they are only in etcd's files";

interface ImportOptions {
  readonly layout: DataLayout;
  readonly ask: AskPeers;
  readonly log: Logger;
  /** Called before a large store is copied. */
  readonly onWaiting: () => void;
}

/**
 * Imports the directory if it contains etcd data, and then prevents etcd from using it. The caller must hold the
 * directory lock. Throws ServerConfigError if etcd is running, if the store may lack writes, or if the member belongs
 * to a multi-member cluster that has already run, whose members must be restored instead.
 */
export async function importEtcdData(config: ServerConfig, options: ImportOptions): Promise<void> {
  const { layout, log } = options;
  if (existsSync(layout.identity)) return retireLeftovers(config, options);
  unblockEtcd(layout); // after an interrupted import, the directory is still etcd's
  const directories = etcdDirectoriesOf(layout);
  if (!existsSync(etcdStorePath(directories.snap))) return;
  options.onWaiting();
  log.info({ dataDir: config.dataDir }, "opening the data of an etcd member");
  const imported = await copyStore(config, options);
  log.info(imported, "opened the data of an etcd member");
  retireEtcdFiles(layout, log);
}

/** Copies etcd's store into new Keelson files in the same directory. */
async function copyStore(
  { dataDir }: ServerConfig,
  { layout, ask }: ImportOptions,
): Promise<{ readonly member: string; readonly revision: number; readonly keys: number }> {
  const refuse = (why: string): ServerConfigError =>
    new ServerConfigError(`--data-dir ${dataDir} contains etcd data that can't be opened: ${why}`);
  using etcd = new EtcdMember(etcdDirectoriesOf(layout), { refuse, missingWalAdvice: WAL_DIR_ADVICE });
  const identity = identityOf(etcd, refuse);
  for (const remote of await askOthers(identity, ask)) requireNeverStarted(identity, remote);
  removePartialImport(layout);
  try {
    // etcd is locked out afterwards, so the member must also have enough space to run.
    const logBytes = RESERVE_MIB * 1024 * 1024;
    const { revision, keys } = await fillDirectory(layout, {
      identity,
      backup: etcd.backup,
      recovery: { bump: 0 },
      logBytes,
    });
    blockEtcd(layout);
    etcd.requireUnchanged();
    MemberRecord.create(layout.identity, identity); // written last, because it commits the import
    return { member: idText(identity.memberId), revision, keys };
  } catch (error) {
    if (existsSync(layout.identity)) throw error;
    unblockEtcd(layout);
    removePartialImport(layout);
    // As a ServerConfigError, a full disk is reported instead of starting a read-only member that has no data.
    const reported = startError(error, { dataDir });
    if (reported === error) throw error;
    throw new ServerConfigError(`${messageOf(reported)}. The migration was canceled, and etcd's data is unchanged`, {
      cause: error,
    });
  }
}

function identityOf(etcd: EtcdMember, refuse: (why: string) => Error): MemberIdentity {
  const { memberId, peerUrls, tail } = etcd;
  if (peerUrls.size > 1 && tail.hasRequests)
    throw refuse(
      `it is one of ${peerUrls.size} members. Stop them all, and restore each from the one directory with the highest revision (keelson snapshot restore --help)`,
    );
  etcd.requireComplete();
  if (!peerUrls.has(memberId)) throw refuse("the member was removed from its cluster");
  const origin = etcd.contentHash();
  return {
    clusterId: deriveClusterId([...peerUrls.keys()], origin),
    memberId,
    firstMembers: Array.from(peerUrls, ([id, urls]) => unstartedMember({ id, peerUrls: urls })),
    foundMembers: [],
    logCreated: true,
    removed: false,
    backup: origin,
  };
}

/** Releases before 0.4.0 left etcd's files in place, and so does a crash just after an import. */
function retireLeftovers({ dataDir }: ServerConfig, { layout, log }: ImportOptions): void {
  if (!hasEtcdFiles(layout)) return;
  if (isEtcdRunning(layout.wal))
    throw new ServerConfigError(`--data-dir ${dataDir} was migrated to Keelson, but ${IN_USE_BY_ETCD}`);
  try {
    if (hasEtcdWritten(layout)) log.warn(WRITTEN_BY_ETCD);
  } catch (error) {
    if (!(error instanceof ServerConfigError)) throw error;
    log.warn({ error: error.message }, "cannot tell whether etcd has written to its files since the migration");
  }
  retireEtcdFiles(layout, log);
}

/** Whether etcd has changed keys or leases since the import. Throws ServerConfigError if that can't be read. */
function hasEtcdWritten(layout: DataLayout): boolean {
  if (etcdSegments(layout.wal).length === 0) return false; // etcd accepts no write without its log
  const refuse = (why: string): Error => new ServerConfigError(why);
  using etcd = new EtcdMember(etcdDirectoriesOf(layout), { refuse, missingWalAdvice: WAL_DIR_ADVICE });
  return etcd.tail.hasUnappliedChanges || etcd.contentHash() !== readIdentity(layout.identity)?.backup;
}

/** Removes the files of a failed or interrupted import. */
function removePartialImport(layout: DataLayout): void {
  removeRestoredFiles(layout);
  if (existsSync(layout.store) && readdirSync(layout.store).length === 0) rmdirSync(layout.store);
}
