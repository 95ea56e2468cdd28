// The local side of replacing a member under a new id. Before the member asks to join, it checks the daily repair limit
// (the "budget") and the free disk space. After admission, it quarantines its old data by moving it to another
// directory, called an "old copy".
import { type Clock, isSystemError } from "../../base/index.ts";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { MovedReport } from "../../db/join/index.ts";
import { type EventLog, idText } from "../../db/member/index.ts";
import { RESERVE_MIB } from "../../db/mvcc/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import {
  beginQuarantine,
  countRepair,
  type DataLayout,
  dataLayout,
  deleteQuarantined,
  expiredQuarantined,
  fitsBudget,
  listQuarantined,
  type MemberRecord,
  moveToQuarantine,
  type QuarantineCause,
  type QuarantinedDirectory,
  quarantinePath,
  REPAIRS_PER_DAY_MAX,
  resetStartupCrashCount,
} from "../identity/index.ts";
import type { Wait } from "./wait-reporter.ts";

const MIB = 1024 * 1024;
/** How long the disk of --wal-dir may take to be mounted, before its log counts as lost. */
const MOUNT_MS = 30_000;

/** The data of a member that must not restart. */
export interface FormerData {
  /** The member's identity file, or undefined if that file is corrupt. */
  readonly record: MemberRecord | undefined;
  /**
   * What is wrong with the data, for log messages. Undefined if nothing is, as for a member that was merely removed.
   */
  readonly problem?: string | undefined;
  /** The error that ends the start if the member has no peer to get the data from. */
  readonly damage?: unknown;
  /**
   * Set if the data may be intact after all, with the reason:
   * - "unmounted": the disk of --wal-dir may not be mounted yet.
   * - "crashes": the crashes at startup may be caused by a bug in this release, or by too little memory.
   */
  readonly mayBeIntact?: "unmounted" | "crashes" | undefined;
  /** Whether --wal-dir is empty although the member had a log. */
  readonly lacksLog?: boolean;
  /** Set if the member's peer URLs have changed. */
  readonly moved?: MovedReport;
}

interface Ports {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly log: EventLog;
}

/** Why a member doesn't ask for a new id yet. */
export interface Obstacle extends Pick<Wait, "step"> {
  /** Undefined for the wait for a mount, which ends without manual intervention. */
  readonly cause?: "budget" | "no-room";
  readonly advice: string;
}

export class Replacement {
  readonly #config: StartConfig;
  readonly #layout: DataLayout;
  readonly #former: FormerData;
  readonly #ports: Ports;
  readonly #cause: QuarantineCause;
  readonly #formerId: string | undefined;
  readonly #mountDeadlineMs: number;
  /**
   * The wall-clock time at which the problem was found. The budget is evaluated as of this time, so that a member that
   * has exhausted it waits for an operator instead of continuing the next day.
   */
  readonly #foundWallMs: number;

  constructor(config: StartConfig, former: FormerData, ports: Ports) {
    this.#config = config;
    this.#layout = dataLayout(config);
    this.#former = former;
    this.#ports = ports;
    this.#cause = causeOf(former);
    this.#formerId = former.record && idText(former.record.identity.memberId);
    this.#mountDeadlineMs = ports.clock.now() + (former.mayBeIntact === "unmounted" ? MOUNT_MS : 0);
    this.#foundWallMs = ports.clock.wallMs();
  }

  /** Whether the member is still waiting for the disk of --wal-dir to be mounted. */
  get awaitsMount(): boolean {
    return this.#ports.clock.now() < this.#mountDeadlineMs;
  }

  /**
   * Returns why the member can't be replaced yet, or undefined if it can. Call it only when a leader could admit the
   * member, because it may delete old copies to reclaim disk space.
   */
  async obstacle(): Promise<Obstacle | undefined> {
    const obstacle = await this.#findObstacle();
    // An operator may now fix the cause of the crashes. Reset the crash count, so that the next start tries the files.
    if (obstacle !== undefined && this.#former.mayBeIntact === "crashes")
      resetStartupCrashCount(this.#layout, this.#ports.files);
    return obstacle;
  }

  async #findObstacle(): Promise<Obstacle | undefined> {
    if (this.awaitsMount)
      return {
        step: "it is waiting for the WAL disk to be mounted",
        advice: `the member is replaced if the log doesn't appear within ${MOUNT_MS / 1000} s of startup`,
      };
    const repair = { atMs: this.#foundWallMs, formerId: this.#formerId };
    if (this.#cause === "damaged" && !fitsBudget(this.#layout, repair, this.#ports.files))
      return {
        cause: "budget",
        step: "the repair limit was reached; manual intervention is required",
        advice: `this member was replaced ${REPAIRS_PER_DAY_MAX} times within a day. Check its disk and its Keelson version; to allow further repairs, delete ${this.#layout.repairs}, or give it a new disk`,
      };
    const neededBytes = await this.#reclaimDiskSpace();
    if (this.#ports.files.freeBytes(this.#layout.member) >= neededBytes) return undefined;
    return {
      cause: "no-room",
      step: "there is not enough disk space for a repair",
      advice: `there is not enough space for a second copy of the data: ${this.#config.dataDir} needs ${Math.ceil(neededBytes / MIB)} MiB of free space. Delete the quarantined data directories, set --max-moved-aside, or enlarge the disk`,
    };
  }

  /**
   * Quarantines the old data. Call it after the cluster has admitted the new id, and so no longer lists the former one.
   * It is safe to run again after a crash at any step.
   */
  async clearDirectory(): Promise<void> {
    const { files, clock, log } = this.#ports;
    const { record, problem } = this.#former;
    // The directory is named after the former id, which the cluster has removed by now, whatever the cause. The name
    // "damaged" is only for a corrupt identity file, where that id is unknown.
    const prefix = this.#cause === "forked" ? "forked" : "removed";
    const label = record === undefined ? "damaged" : `${prefix}-${this.#formerId}`;
    const directory = quarantinePath(this.#layout, label, files);
    beginQuarantine(this.#layout, { directory, cause: this.#cause }, files);
    if (this.#cause === "damaged") countRepair(this.#layout, { atMs: clock.wallMs(), formerId: this.#formerId }, files);
    if (record !== undefined && !record.identity.removed) record.removed();
    await moveToQuarantine(this.#layout, directory, files);
    log.warn(
      { directory, problem },
      this.#cause === "forked"
        ? "quarantined the data of the diverged member; it may hold the only copy of acknowledged writes"
        : "quarantined the data of the removed member; delete it when it is no longer needed",
    );
  }

  /**
   * Returns the free bytes that the new member needs, which is about the size of the former store and log. If the disk
   * has less, deletes the old copies that --max-moved-aside would delete after the repair, provided that this suffices.
   */
  async #reclaimDiskSpace(): Promise<number> {
    const { files } = this.#ports;
    const { member, store, wal } = this.#layout;
    const { walDir, movedAsideMax = Number.POSITIVE_INFINITY } = this.#config;
    // Work out which copies expire once the current data (`own`) has become the newest one. The newest damaged copy is
    // always kept as evidence. Data that may be intact must not displace that copy, so it counts as merely "removed".
    const own: QuarantinedDirectory = { directory: member, cause: this.#former.mayBeIntact ? "removed" : this.#cause };
    const expired = expiredQuarantined([own, ...listQuarantined(this.#layout, files)], movedAsideMax);
    const logBytes = await files.sizeOf(wal);
    const storeBytes = await files.sizeOf(store);
    const reserveBytes = RESERVE_MIB * MIB;
    // Without --wal-dir, the new log needs space on this disk. With it, the old log is copied to this disk instead.
    const logAndReserveBytes = walDir === undefined ? Math.max(logBytes, reserveBytes) : logBytes + reserveBytes;
    let neededBytes = storeBytes + logAndReserveBytes;
    // If the current data expires immediately, the new member can reuse its space.
    const reclaimsOwnData = expired.includes(own) && !this.#former.mayBeIntact;
    if (reclaimsOwnData) neededBytes -= await files.sizeOf(member);
    const older = expired.filter((copy) => copy !== own);
    const lackingBytes = neededBytes - files.freeBytes(member);
    if (lackingBytes <= 0) return neededBytes;
    let reclaimableBytes = 0;
    for (const { directory } of older) reclaimableBytes += await files.sizeOf(directory);
    if (reclaimableBytes >= lackingBytes) await discard(this.#layout, () => older, this.#ports);
    return neededBytes;
  }
}

/** Deletes the quarantined directories that exceed --max-moved-aside. */
export async function deleteOldCopies(config: StartConfig, ports: Omit<Ports, "clock">): Promise<void> {
  const { movedAsideMax } = config;
  if (movedAsideMax === undefined) return;
  const layout = dataLayout(config);
  await discard(layout, () => expiredQuarantined(listQuarantined(layout, ports.files), movedAsideMax), ports);
}

/**
 * Deletes the copies that `select` returns. File system errors, including those of `select`, are only logged, because
 * an old copy must not keep a healthy member from starting.
 */
async function discard(
  layout: DataLayout,
  select: () => readonly QuarantinedDirectory[],
  { files, log }: Omit<Ports, "clock">,
): Promise<void> {
  const onDeleted = ({ directory }: QuarantinedDirectory): void =>
    log.info({ directory }, "deleted a quarantined data directory to stay within --max-moved-aside");
  try {
    await deleteQuarantined(layout, select(), { files, onDeleted });
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log.warn({ error: error.message }, "cannot delete a quarantined data directory; delete it manually");
  }
}

function causeOf({ record, moved, problem }: FormerData): QuarantineCause {
  if (record?.identity.forked) return "forked";
  if (moved !== undefined) return "moved";
  return problem === undefined ? "removed" : "damaged";
}
