// The storage of a member in its data directory: the log, the engines, and the marks in the identity file.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import type { ApiHost } from "../../db/api/index.ts";
import type { MemberStorage } from "../../db/member/index.ts";
import { asSoleMember, nodeIdOf, recoveringStore } from "../../db/replica/index.ts";
import {
  type DiskReader,
  type Identity,
  type Recovered,
  type StorageError,
  Wal,
  type Work,
} from "../../db/wal/index.ts";
import type { StartConfig } from "../bootstrap/index.ts";
import {
  type Bootstrapped,
  dataLayout,
  type MemberIdentity,
  markCaughtUp,
  markRemoved,
  noteStart,
} from "../bootstrap/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { openNotes } from "./note-files.ts";

/** The directory of a log. Failures are StorageErrors. */
interface LogFiles extends DiskReader, Pick<MemberStorage, "openDisk"> {
  perform(work: Work): Promise<void>;
  close(): Promise<void>;
}

/** The port to the log's files and the store's engines. node-storage.ts implements it for a server. */
export interface StorageAdapters {
  readonly scheduler: ApiHost["scheduler"];
  /** See ReplicaStorage.capacityBytes. */
  readonly capacityBytes: number;
  /** Overrides the size of the log's files. */
  readonly segmentBytes?: number;
  openLog(directory: string): LogFiles;
  openEngines(
    directory: string,
    options: { readonly identity: Identity; readonly onFailure: (error: StorageError) => void },
  ): MemberStorage["engines"] & { close(): Promise<void> };
  /** Throws StorageError if a member with its files there would soon fail to write. */
  requireFreeSpace(directory: string): void;
  /** Replaces a small file atomically and durably, without blocking the event loop. */
  replaceFile(file: string, text: string): Promise<void>;
}

export interface DataFiles {
  readonly storage: MemberStorage;
  /** The log as it was found, before --force-new-cluster. */
  readonly recovered: Recovered;
  /** This start has made the member the only one of its cluster. */
  readonly isForced: boolean;
}

interface DataFilesOptions extends Bootstrapped {
  readonly runtime: Runtime;
  readonly files: FileSystem;
  readonly adapters: StorageAdapters;
  /**
   * Closes the engines when their commits are durable, and then the log. The caller disposes it after a failure, too:
   * an open file would keep the process alive, and on Node 26 its garbage collection is a fatal error.
   */
  readonly resources: AsyncDisposableStack;
}

/**
 * Opens or creates the files of a member, in steps, so that probes are answered meanwhile. Throws CorruptionError,
 * IncompatibleError or StorageError (src/db/wal) if they can't be used, ServerConfigError if the log is missing, and
 * StoreTooLargeError if the keys don't fit into memory.
 */
export async function openDataFiles(
  config: StartConfig,
  { identity, start, runtime, files, adapters, resources }: DataFilesOptions,
): Promise<DataFiles> {
  const layout = dataLayout(config);
  const { clusterId, memberId, firstMembers } = identity;
  const { scheduler, capacityBytes, segmentBytes } = adapters;
  const disk = resources.adopt(adapters.openLog(layout.wal), (opened) => opened.close());
  const nonce = runtime.randomBytes(4).readUInt32LE();
  const { wal, recovered, repairs } = await scheduler.timeSliced(
    Wal.opening(disk, {
      identity: { clusterId, memberId },
      nonce,
      ...(segmentBytes !== undefined && { segmentBytes }),
    }),
  );
  if (recovered.created && identity.logCreated)
    throw new ServerConfigError(
      `the log of this member is missing from ${layout.wal}; without it, acknowledged writes can be lost. Restore the directory, or remove the member from the cluster and add it again`,
    );
  if (identity.logCreated) for (const directory of [layout.wal, layout.store]) adapters.requireFreeSpace(directory);
  await disk.perform(repairs);
  // Applied only once: the flag may remain in a service's settings while the cluster grows again.
  const isForced = config.forceNewCluster && identity.forced !== true && !recovered.created;
  const log = isForced ? await forceNewCluster(identity, { disk, wal, recovered }) : recovered;
  noteStart(layout.identity, identity, { forced: config.forceNewCluster }, files);
  const engineFailure = Promise.withResolvers<StorageError>();
  const engines = adapters.openEngines(layout.store, {
    identity: { clusterId, memberId },
    onFailure: engineFailure.resolve,
  });
  resources.defer(() => engines.close());
  const durable = { wal, recovered: log, firstMembers, engines, capacityBytes };
  const untaken = [await scheduler.timeSliced(recoveringStore(durable))];
  const storage: MemberStorage = {
    ...durable,
    clusterId,
    memberId,
    isFirstStart: start === "first",
    needsCatchUp: identity.catchingUp === true,
    engineFailure: engineFailure.promise,
    notes: resources.use(openNotes(layout.member, { files, adapters })),
    takeStore: () => untaken.pop(),
    openDisk: (events) => disk.openDisk(events),
    markCaughtUp: () => markCaughtUp(layout.identity, files),
    markRemoved: () => markRemoved(layout.identity, files),
  };
  return { storage, recovered, isForced };
}

/** Makes the member the only one of its cluster, durably. */
async function forceNewCluster(
  { memberId }: MemberIdentity,
  { disk, wal, recovered }: { readonly disk: LogFiles; readonly wal: Wal; readonly recovered: Recovered },
): Promise<Recovered> {
  const alone = asSoleMember(recovered, nodeIdOf(memberId));
  const work = wal.append([alone.batch]);
  if (work !== undefined) await disk.perform(work);
  return alone.recovered;
}
