// Reclaims space on the nearly full disk of a stopped member, without losing data. It frees the pages of a failed
// commit, the spare log segment, and the log entries that the store already contains.
import { randomBytes } from "node:crypto";
import { existsSync, globSync, readdirSync, rmSync, statSync, truncateSync } from "node:fs";
import path from "node:path";
import { isSystemError, messageOf, runAllSteps } from "../../base/index.ts";
import { freeBytes, lmdbEngines, NodeDisk } from "../../db/adapters/index.ts";
import { compactsUnderPressure, type EventLog } from "../../db/member/index.ts";
import { COMMIT_BYTES, FULL_SEGMENT_BYTES, RESERVE_BYTES, SEGMENT_COPY_FLOOR_BYTES } from "../../db/mvcc/index.ts";
import {
  historyIn,
  legacyFactsOf,
  nodeIdOf,
  recoveringStore,
  StoreTooLargeError,
  trimmingLog,
} from "../../db/replica/index.ts";
import {
  CorruptionError,
  DEFAULT_SEGMENT_BYTES,
  type DiskOperation,
  IncompatibleError,
  isLogFile,
  isTemporaryLogFile,
  StorageError,
  Wal,
  type Work,
} from "../../db/wal/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { type DataLayout, lockData, type MemberIdentity, readIdentity } from "../identity/index.ts";
import { memoryBudget } from "../process/memory-limit.ts";
import { readStores } from "./read-only-files.ts";

const MIB = 1024 * 1024;
const TIGHT_SEGMENT_BYTES = 64 * 1024;
const REDUCED_SEGMENT_BYTES = 2 * MIB;
/** An entry usually takes at most this multiple of its bytes in the store. */
const STORED_FACTOR = 1.5;

interface DiskState {
  /** False if the store has no space for the unapplied log entries, so that a normal startup would fail. */
  readonly hasSpace: boolean;
  /** Whether the disk would be nearly full even without the store, so that no compaction can help. */
  readonly isFilledByOthers: boolean;
  /** Set if nothing was reclaimed, because the member would not use the space for a compaction. */
  readonly keepsHistory?: true;
}

type CompactionConfig = Pick<ServerConfig, "compactionUnderPressure" | "asksIfNew">;

const NO_KNOWN_SHORTAGE: DiskState = { hasSpace: true, isFilledByOthers: false };

/**
 * Reclaims disk space if less than RESERVE_BYTES is free. With `config`, it does so only for a member that compacts
 * under pressure. It leaves a file error for the startup to report.
 */
export async function reclaimDiskSpace(
  layout: DataLayout,
  log: Pick<EventLog, "warn">,
  config?: CompactionConfig,
): Promise<DiskState> {
  if (!existsSync(layout.store) || freeBytes(layout.store) >= RESERVE_BYTES) return NO_KNOWN_SHORTAGE;
  const bytesBefore = freeBytes(layout.store);
  await using resources = new AsyncDisposableStack();
  try {
    resources.adopt(await lockData(layout), (lock) => lock.release());
    const identity = readIdentity(layout.identity);
    if (identity === undefined || !identity.logCreated || identity.forked) return NO_KNOWN_SHORTAGE;
    // The files of an earlier release stay as they are until their conversion, so that the release can still use them.
    if (lmdbEngines(layout.store).length > 0) return NO_KNOWN_SHORTAGE;
    const trimmed = await trim(layout, identity, { resources, config });
    if (trimmed === "keeps-history") return { ...NO_KNOWN_SHORTAGE, keepsHistory: true };
    const { neededBytes, storeBytes } = trimmed;
    const bytes = freeBytes(layout.store);
    if (bytes > bytesBefore)
      log.warn({ bytesBefore, bytes }, "the disk is nearly full; compacted the log to reclaim space");
    return { hasSpace: bytes >= neededBytes, isFilledByOthers: bytes + storeBytes < RESERVE_BYTES };
  } catch (error) {
    const kinds = [StorageError, CorruptionError, IncompatibleError, StoreTooLargeError, ServerConfigError];
    if (!isSystemError(error) && !kinds.some((kind) => error instanceof kind)) throw error;
    log.warn({ error: messageOf(error) }, "the disk is nearly full, and no space could be reclaimed");
    return NO_KNOWN_SHORTAGE;
  }
}

/**
 * Returns a smaller segment size for this process if the log's disk is nearly full, or would be once the last segment
 * has its full size. A full-size segment would take the reclaimed space before a compaction can use it.
 */
export function reducedSegmentBytes({ wal }: DataLayout): number | undefined {
  if (!existsSync(wal)) return undefined;
  const lastSegment = globSync("*.wal", { cwd: wal }).filter(isLogFile).sort().at(-1);
  const lastBytes = lastSegment === undefined ? DEFAULT_SEGMENT_BYTES : statSync(path.join(wal, lastSegment)).size;
  const growthBytes = Math.max(0, DEFAULT_SEGMENT_BYTES - lastBytes);
  return freeBytes(wal) - growthBytes < RESERVE_BYTES ? REDUCED_SEGMENT_BYTES : undefined;
}

/** Deletes temporary files, and trims the store and the log. `neededBytes` is the space for the unapplied entries. */
async function trim(
  layout: DataLayout,
  identity: MemberIdentity,
  { resources, config }: { readonly resources: AsyncDisposableStack; readonly config: CompactionConfig | undefined },
): Promise<{ readonly neededBytes: number; readonly storeBytes: number } | "keeps-history"> {
  const names = existsSync(layout.wal) ? readdirSync(layout.wal) : [];
  for (const file of names.filter(isTemporaryLogFile)) rmSync(path.join(layout.wal, file));
  const engines = resources.adopt(readStores(layout, identity), (stores) => stores.close());
  // After a failed sync, the store can show a commit that is not on the disk. Trimming the log up to it would lose
  // data.
  engines.recover();
  const disk = resources.adopt(new NodeDisk(layout.wal), (opened) => opened.close());
  // After a crash, the last segment is copied. If a full-size segment does not fit, the copy gets no padding.
  const isTight = freeBytes(layout.wal) < FULL_SEGMENT_BYTES;
  const options = {
    identity,
    nonce: randomBytes(4).readUInt32LE(),
    ...(isTight && { segmentBytes: TIGHT_SEGMENT_BYTES }),
  };
  const { wal, recovered, repairs } = Wal.open(disk, options);
  if (recovered.created) return { neededBytes: 0, storeBytes: 0 };
  const { capacityBytes } = memoryBudget();
  const opened = runAllSteps(
    recoveringStore({ recovered, engines, firstMembers: identity.firstMembers, capacityBytes }),
  );
  if (
    config !== undefined &&
    !compactsUnderPressure(config, historyIn(opened.store) ?? legacyFactsOf(identity, config))
  )
    return "keeps-history";
  engines.removeOldGenerations(opened.engine);
  // Free the unused end of the last segment. Even after a clean shutdown, trimming appends to it, so startup copies it.
  if (isTight) truncateSync(path.join(layout.wal, wal.tail.name), wal.tail.bytes);
  const doesCopyFit = !isTight || freeBytes(layout.wal) >= wal.tail.bytes + SEGMENT_COPY_FLOOR_BYTES;
  await disk.perform(doesCopyFit ? repairs : withoutCopy(repairs, wal.tail.name));
  for (const work of trimmingLog(nodeIdOf(identity.memberId), wal, opened)) await disk.perform(work);
  const unapplied = recovered.entries.filter(({ index }) => index > opened.store.appliedIndex);
  const bytes = unapplied.reduce((sum, entry) => sum + (entry.type === "command" ? entry.command.length : 0), 0);
  await engines.close();
  engines.recover(); // a checkpoint that did not fit before may fit now
  const { bytesOnDisk, bytesInUse, checkpointBytes } = engines.open(opened.engine).sizes();
  const growthBytes = Math.max(0, STORED_FACTOR * bytes - (bytesOnDisk - bytesInUse));
  // SQLite writes each commit to its WAL first, which cannot use the free pages of the database.
  const walBytes = STORED_FACTOR * Math.min(bytes, COMMIT_BYTES);
  return { neededBytes: checkpointBytes + growthBytes + walBytes, storeBytes: bytesOnDisk };
}

/**
 * Changes the repairs to overwrite `segment` with its own content, instead of copying it. That also forces every page
 * to the disk. The torn tail must already have been truncated.
 */
function withoutCopy(repairs: Work, segment: string): Work {
  const copy = `${segment}.new`;
  const operations = [...repairs.operations].flatMap((operation): readonly DiskOperation[] => {
    if (operation.type === "rename") return operation.from === copy ? [] : [operation];
    if (operation.type === "sync-directory" || operation.name !== copy) return [operation];
    return operation.type === "write" || operation.type === "sync" ? [{ ...operation, name: segment }] : [];
  });
  return { ...repairs, operations };
}
