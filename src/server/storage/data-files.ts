// Opens a member's files: the log, the engines, and the replica on top of them.

import { randomBytes } from "node:crypto";
import { EngineDirectory, monotonicMs, NodeDisk } from "../../db/adapters/index.ts";
import { asSoleMember, nodeIdOf, Replica, recoveringStore, StoreTooLargeError } from "../../db/replica/index.ts";
import { type Recovered, type StorageError, Wal } from "../../db/wal/index.ts";
import { type DataLayout, type MemberIdentity, noteStart } from "../bootstrap/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { explainTooLarge, memoryBudget } from "../process/memory-limit.ts";
import { processHost } from "../process-host.ts";
import { requireRoom } from "./disk-full.ts";

export interface DataFiles {
  readonly disk: NodeDisk;
  readonly engines: EngineDirectory;
  readonly replica: Replica;
  readonly recovered: Recovered;
  /** This start has made the member the only one of its cluster. */
  readonly isForced: boolean;
}

export interface EngineListener {
  /** The first write to an engine that failed: the member must stop. */
  readonly engineFailed: (error: StorageError) => void;
  /** A commit to an engine became durable after this time. */
  readonly engineCommitted: (seconds: number) => void;
}

/**
 * Opens or creates the files of a member, in steps, so that probes are answered meanwhile. Throws CorruptionError, IncompatibleError or StorageError (src/db/wal) if they can't be used, and
 * ServerConfigError if the log is missing or the keys don't fit into memory.
 */
export async function openDataFiles(
  config: ServerConfig,
  { layout, identity }: { readonly layout: DataLayout; readonly identity: MemberIdentity },
  { engineFailed, engineCommitted }: EngineListener,
): Promise<DataFiles> {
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
  if (identity.logCreated) for (const directory of [layout.wal, layout.store]) requireRoom(directory);
  await disk.perform(repairs);
  // Obeyed once: the flag may remain in a service's settings while the cluster grows again.
  const isForced = config.forceNewCluster && identity.forced !== true && !recovered.created;
  const log = isForced ? await leaveAlone(identity, { disk, wal, recovered }) : recovered;
  noteStart(layout.identity, identity, { forced: config.forceNewCluster });
  const engines = new EngineDirectory(layout.store, {
    identity: { clusterId, memberId },
    onFailure: engineFailed,
    onCommit: engineCommitted,
  });
  untilOpened.defer(() => engines.close());
  try {
    const past = { wal, recovered: log, firstMembers, engines, capacityBytes: memoryBudget().capacityBytes };
    const opened = await processHost.scheduler.timeSliced(recoveringStore(past));
    const replica = new Replica(replicaOptions(config, memberId), past, monotonicMs(), opened);
    untilOpened.move();
    return { disk, engines, replica, recovered, isForced };
  } catch (error) {
    if (error instanceof StoreTooLargeError)
      throw new ServerConfigError(`--data-dir ${config.dataDir}: ${explainTooLarge(error)}`);
    throw error;
  }
}

/** Makes the member the only one of its cluster, durably. */
async function leaveAlone(
  { memberId }: MemberIdentity,
  { disk, wal, recovered }: { readonly disk: NodeDisk; readonly wal: Wal; readonly recovered: Recovered },
): Promise<Recovered> {
  const alone = asSoleMember(recovered, nodeIdOf(memberId));
  const work = wal.append([alone.batch]);
  if (work !== undefined) await disk.perform(work);
  return alone.recovered;
}

/** The replica's options for this configuration. */
export function replicaOptions(config: ServerConfig, memberId: bigint): ConstructorParameters<typeof Replica>[0] {
  const {
    heartbeatIntervalMs: tickMs,
    electionTimeoutMs,
    quotaBytes,
    snapshotCount,
    learnersMax,
    strictReconfigCheck,
  } = config;
  const { storeBytes, writeBytes } = memoryBudget();
  const commandBytesMax = config.requestBytesMax + COMMAND_OVERHEAD_BYTES;
  return {
    raft: {
      id: nodeIdOf(memberId),
      seed: randomBytes(8).toString("hex"),
      tickMs,
      heartbeatTicks: 1,
      transport: "stream",
      electionTimeoutTicks: Math.ceil(electionTimeoutMs / tickMs),
      commandBytesMax,
    },
    incarnation: randomBytes(4).readUInt32LE(),
    limits: {
      quotaBytes: Number.isFinite(quotaBytes) ? quotaBytes : 0,
      memoryBytesMax: storeBytes,
      logBytesMax: writeBytes,
      unflushedBytesMax: writeBytes,
      pendingBytesMax: Math.max(writeBytes, commandBytesMax),
      snapshotCount,
      learnersMax,
      strictReconfigCheck,
    },
  };
}

/** Bytes around a request in the log. */
const COMMAND_OVERHEAD_BYTES = 64 * 1024;
