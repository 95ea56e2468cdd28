// Opens a stopped member's data directory as the source of a migration, and reports how recent its data is.
import { existsSync } from "node:fs";
import path from "node:path";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { dataLayout } from "../identity/index.ts";
import { EtcdMember, etcdDirectoriesOf, etcdStorePath, WAL_DIR_ADVICE } from "./etcd-member.ts";
import { withOfflineBackup } from "./offline-backup.ts";

/** How recent a member's data is. To find the most recent member, compare by term, then revision, then index. */
export interface MemberPosition {
  /** Term and index of the last entry of the log that the data includes. */
  readonly term: number;
  readonly index: number;
  readonly revision: number;
}

/**
 * The position of a stopped member, Keelson's or etcd's. Changes nothing. Throws ServerConfigError if there is none, if
 * it is running, or if a migration from it would lack entries of its log.
 */
export async function readPosition(config: ServerConfig): Promise<MemberPosition> {
  const refuse = (why: string): Error => new ServerConfigError(`cannot use ${config.dataDir}: ${why}`);
  if (existsSync(dataLayout(config).identity))
    return await withOfflineBackup(config, ({ term, index, revision, logError, unapplied }) => {
      if (logError !== undefined) throw refuse(`its log cannot be read (${logError})`);
      if (unapplied !== undefined)
        throw refuse(`entry ${unapplied.from} of its log cannot be applied (${unapplied.reason})`);
      return { term, index, revision };
    });
  const member = findEtcdMemberDir(config.dataDir);
  if (member === undefined) throw refuse("it is not the data directory of a member");
  const wal = config.walDir ?? path.join(member, "wal");
  using etcd = new EtcdMember(etcdDirectoriesOf({ member, wal }), { refuse, missingWalAdvice: WAL_DIR_ADVICE });
  etcd.requireComplete();
  return { ...etcd.tail.last, revision: etcd.revision() };
}

/** Whether `directory` is a Keelson or etcd data directory, or its (possibly renamed) `member` subdirectory. */
export function holdsMember(directory: string): boolean {
  return findEtcdMemberDir(directory) !== undefined || isKeelsonDirectory(directory);
}

/**
 * Opens the stopped etcd member in `directory`. Throws the result of `refuse` if etcd is running, if the store lacks
 * log entries, or if the directory belongs to Keelson, in which case any etcd files in it are stale.
 */
export function openEtcdSource(directory: string, refuse: (why: string) => Error): EtcdMember {
  if (isKeelsonDirectory(directory))
    throw refuse(
      "it is the directory of a Keelson member; restore the file that keelson snapshot save --data-dir writes",
    );
  const member = findEtcdMemberDir(directory);
  if (member === undefined) throw refuse("it is not the data directory of an etcd member");
  const missingWalAdvice = "if etcd had a --wal-dir, move that directory there";
  const etcd = new EtcdMember(etcdDirectoriesOf({ member, wal: path.join(member, "wal") }), {
    refuse,
    missingWalAdvice,
  });
  try {
    etcd.requireComplete();
    return etcd;
  } catch (error) {
    etcd[Symbol.dispose]();
    throw error;
  }
}

/** The folder that has etcd's store. */
function findEtcdMemberDir(directory: string): string | undefined {
  if (isKeelsonDirectory(directory)) return undefined;
  return memberDirCandidates(directory).find((member) => existsSync(etcdStorePath(path.join(member, "snap"))));
}

function isKeelsonDirectory(directory: string): boolean {
  const { identity } = dataLayout({ dataDir: directory, walDir: undefined });
  return memberDirCandidates(directory).some((member) => existsSync(path.join(member, path.basename(identity))));
}

/** Returns the possible locations of the `member` directory. */
function memberDirCandidates(directory: string): readonly string[] {
  return [path.join(directory, "member"), directory];
}
