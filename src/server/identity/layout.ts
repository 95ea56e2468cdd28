// The layout of a member's data directory.
import path from "node:path";
import { type FileSystem, isLockFile, NODE_FILES } from "../../db/adapters/files/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { StartConfig } from "../config/start-config.ts";

/** The paths of a member's files. See docs/operate/operating.md. */
export interface DataLayout {
  readonly member: string;
  readonly identity: string;
  readonly wal: string;
  readonly store: string;
  /** See repair-budget.ts and quarantine.ts. These two files are outside `member`, so that they survive a repair. */
  readonly repairs: string;
  readonly movedAside: string;
}

export function dataLayout({ dataDir, walDir }: Pick<StartConfig, "dataDir" | "walDir">): DataLayout {
  const member = path.resolve(dataDir, "member");
  return {
    member,
    identity: path.join(member, "identity.json"),
    wal: walDir === undefined ? path.join(member, "wal") : path.resolve(walDir),
    store: path.join(member, "store"),
    repairs: path.resolve(dataDir, "repairs"),
    movedAside: path.resolve(dataDir, "moved-aside"),
  };
}

/**
 * Checks a directory that has no identity file. Throws ServerConfigError if it contains etcd data or leftover files.
 */
export function requireUnused(config: StartConfig, layout: DataLayout, files: FileSystem = NODE_FILES): void {
  requireNoEtcdData(config, layout, files);
  const { member, wal, store } = layout;
  const used = [wal, store].find((directory) => files.exists(directory) && files.list(directory).some(isData));
  if (used !== undefined)
    throw new ServerConfigError(
      `${used} contains files, but ${member} has no identity.json to tell which member they belong to; mount the data directory's disk if it is missing, or else move them away`,
    );
}

/** Throws ServerConfigError if the directory contains etcd data. */
export function requireNoEtcdData(
  { dataDir }: StartConfig,
  { member }: DataLayout,
  files: FileSystem = NODE_FILES,
): void {
  if (files.exists(path.join(member, "snap")))
    throw new ServerConfigError(
      `--data-dir ${dataDir} contains etcd data, which Keelson cannot open; choose an empty directory, and restore an etcd snapshot or copy the keys with a client`,
    );
}

/**
 * Whether a directory entry is data, as opposed to a lock file or the lost+found directory of a dedicated file system.
 */
export function isData(name: string): boolean {
  return !isLockFile(name) && name !== "lost+found";
}
