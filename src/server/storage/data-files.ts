// The storage of a member in its data directory: the log, the engines, and the marks in the identity file.
import { randomBytes } from "node:crypto";
import { DiskShell, EngineDirectory, NodeDisk } from "../../db/adapters/index.ts";
import type { MemberStorage } from "../../db/member/index.ts";
import { asSoleMember, nodeIdOf, recoveringStore, StoreTooLargeError } from "../../db/replica/index.ts";
import { type Recovered, type StorageError, Wal } from "../../db/wal/index.ts";
import {
  type Bootstrapped,
  dataLayout,
  type MemberIdentity,
  markCaughtUp,
  markRemoved,
  noteStart,
} from "../bootstrap/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { explainTooLarge, memoryBudget } from "../process/memory-limit.ts";
import { processHost } from "../process-host.ts";
import { requireFreeSpace } from "./errors.ts";

/** Disposing it closes the engines when their commits are durable, and then the log. */
export interface DataFiles extends AsyncDisposable {
  readonly storage: MemberStorage;
  /** The log as it was found, before --force-new-cluster. */
  readonly recovered: Recovered;
  /** This start has made the member the only one of its cluster. */
  readonly isForced: boolean;
}

interface DataFilesOptions extends Bootstrapped {
  /** A commit to an engine became durable after this time. */
  readonly onCommit: (seconds: number) => void;
}

/**
 * Opens or creates the files of a member, in steps, so that probes are answered meanwhile. Throws CorruptionError, IncompatibleError or
 * StorageError (src/db/wal) if they can't be used, and ServerConfigError if the log is missing or the keys don't fit into memory.
 */
export async function openDataFiles(
  config: ServerConfig,
  { identity, start, onCommit }: DataFilesOptions,
): Promise<DataFiles> {
  const layout = dataLayout(config);
  const { clusterId, memberId, firstMembers } = identity;
  // A file left open after a failure would keep the process alive, and on Node 26 its garbage collection is a fatal error.
  await using untilOpened = new AsyncDisposableStack();
  const disk = untilOpened.adopt(new NodeDisk(layout.wal), (opened) => opened.close());
  const nonce = randomBytes(4).readUInt32LE();
  const { wal, recovered, repairs } = await processHost.scheduler.timeSliced(
    Wal.opening(disk, { identity: { clusterId, memberId }, nonce }),
  );
  if (recovered.created && identity.logCreated)
    throw new ServerConfigError(
      `the log of this member is missing from ${layout.wal}; without it, acknowledged writes can be lost. Restore the directory, or remove the member from the cluster and add it again`,
    );
  if (identity.logCreated) for (const directory of [layout.wal, layout.store]) requireFreeSpace(directory);
  await disk.perform(repairs);
  // Applied only once: the flag may remain in a service's settings while the cluster grows again.
  const isForced = config.forceNewCluster && identity.forced !== true && !recovered.created;
  const log = isForced ? await forceNewCluster(identity, { disk, wal, recovered }) : recovered;
  noteStart(layout.identity, identity, { forced: config.forceNewCluster });
  const engineFailure = Promise.withResolvers<StorageError>();
  const engines = new EngineDirectory(layout.store, {
    identity: { clusterId, memberId },
    onFailure: engineFailure.resolve,
    onCommit,
  });
  untilOpened.defer(() => engines.close());
  try {
    const durable = { wal, recovered: log, firstMembers, engines, capacityBytes: memoryBudget().capacityBytes };
    const untaken = [await processHost.scheduler.timeSliced(recoveringStore(durable))];
    const storage: MemberStorage = {
      ...durable,
      clusterId,
      memberId,
      isFirstStart: start === "first",
      needsCatchUp: identity.catchingUp === true,
      engineFailure: engineFailure.promise,
      takeStore: () => untaken.pop(),
      openDisk: (events) => new DiskShell(disk, events),
      markCaughtUp: () => markCaughtUp(layout.identity),
      markRemoved: () => markRemoved(layout.identity),
    };
    const files = untilOpened.move();
    return { storage, recovered, isForced, [Symbol.asyncDispose]: () => files.disposeAsync() };
  } catch (error) {
    if (error instanceof StoreTooLargeError)
      throw new ServerConfigError(`--data-dir ${config.dataDir}: ${explainTooLarge(error)}`);
    throw error;
  }
}

/** Makes the member the only one of its cluster, durably. */
async function forceNewCluster(
  { memberId }: MemberIdentity,
  { disk, wal, recovered }: { readonly disk: NodeDisk; readonly wal: Wal; readonly recovered: Recovered },
): Promise<Recovered> {
  const alone = asSoleMember(recovered, nodeIdOf(memberId));
  const work = wal.append([alone.batch]);
  if (work !== undefined) await disk.perform(work);
  return alone.recovered;
}
