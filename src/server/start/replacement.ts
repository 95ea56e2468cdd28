// The replacement of a member under a new id, as its own directory sees it: the limits that come first, and the clearing
// of the directory afterwards.
import { type Clock, isSystemError } from "../../base/index.ts";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { MovedReport } from "../../db/join/index.ts";
import { type EventLog, idText } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import {
  asideDirectory,
  beginCopy,
  type CopyCause,
  countRepair,
  type DataLayout,
  dataLayout,
  deleteCopies,
  expiredCopies,
  fitsBudget,
  forgetReadings,
  type MemberRecord,
  moveAside,
  type OldCopy,
  oldCopies,
  REPAIRS_PER_DAY_MAX,
} from "../identity/index.ts";
import { ROOM_MIB } from "../storage/room.ts";
import type { Wait } from "./wait-reporter.ts";

const MIB = 1024 * 1024;
/** How long the disk of --wal-dir may take to be mounted, before its log counts as lost. */
const MOUNT_MS = 30_000;

/** The data of a member that must not restart. */
export interface FormerData {
  /** Undefined: its file is damaged. */
  readonly record: MemberRecord | undefined;
  /** In words. Undefined: the member was removed. */
  readonly problem?: string | undefined;
  /** The error that ends the start if the member has no peer to get the data from. */
  readonly damage?: unknown;
  /**
   * Why the damage isn't certain. "unmounted": the disk of --wal-dir may still be mounted. "crashes": the cause may be
   * the release, or too little memory.
   */
  readonly mayBeSound?: "unmounted" | "crashes" | undefined;
  /** --wal-dir is empty. */
  readonly lacksLog?: boolean;
  readonly moved?: MovedReport;
}

interface Ports {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly log: EventLog;
}

/** Why a member doesn't ask for a new id yet. */
export interface Obstacle extends Pick<Wait, "step"> {
  /** Undefined: it ends by itself. */
  readonly cause?: "budget" | "no-room";
  readonly advice: string;
}

export class Replacement {
  readonly #config: StartConfig;
  readonly #layout: DataLayout;
  readonly #former: FormerData;
  readonly #ports: Ports;
  readonly #cause: CopyCause;
  readonly #formerId: string | undefined;
  readonly #mountedMs: number;
  /** The budget is judged as of this time, so that a member beyond it waits for a person, and not for the next day. */
  readonly #foundWallMs: number;

  constructor(config: StartConfig, former: FormerData, ports: Ports) {
    this.#config = config;
    this.#layout = dataLayout(config);
    this.#former = former;
    this.#ports = ports;
    this.#cause = causeOf(former);
    this.#formerId = former.record && idText(former.record.identity.memberId);
    this.#mountedMs = ports.clock.now() + (former.mayBeSound === "unmounted" ? MOUNT_MS : 0);
    this.#foundWallMs = ports.clock.wallMs();
  }

  /** The disk with the log may still be mounted. */
  get awaitsMount(): boolean {
    return this.#ports.clock.now() < this.#mountedMs;
  }

  /** Call it when a leader could admit the member: it deletes old copies early if their room is needed. */
  async obstacle(): Promise<Obstacle | undefined> {
    const obstacle = await this.#findObstacle();
    // A person may now mend the cause, so the next start must try the files again.
    if (obstacle !== undefined && this.#former.mayBeSound === "crashes")
      forgetReadings(this.#layout, this.#ports.files);
    return obstacle;
  }

  async #findObstacle(): Promise<Obstacle | undefined> {
    if (this.awaitsMount)
      return {
        step: "it waits for the disk of its log",
        advice: `the member is replaced if the log doesn't appear within ${MOUNT_MS / 1000} s of its start`,
      };
    const repair = { atMs: this.#foundWallMs, formerId: this.#formerId };
    if (this.#cause === "damaged" && !fitsBudget(this.#layout, repair, this.#ports.files))
      return {
        cause: "budget",
        step: "it was repaired too often, and waits for a person",
        advice: `this member was replaced ${REPAIRS_PER_DAY_MAX} times within a day. Check its disk and its release; to allow further repairs, delete ${this.#layout.repairs}, or give it a new disk`,
      };
    const neededBytes = await this.#makeRoom();
    if (this.#ports.files.freeBytes(this.#layout.member) >= neededBytes) return undefined;
    return {
      cause: "no-room",
      step: "its disk has no room for a repair",
      advice: `there is no room for a second copy of the data: ${this.#config.dataDir} needs ${Math.ceil(neededBytes / MIB)} MiB of free space. Delete the directories that were moved aside, set --max-moved-aside, or enlarge the disk`,
    };
  }

  /** The cluster has admitted a new id, so it no longer lists the former one. A crash at any step repeats none. */
  async clearDirectory(): Promise<void> {
    const { files, clock, log } = this.#ports;
    const { record, problem } = this.#former;
    const label =
      record === undefined ? "damaged" : `${this.#cause === "forked" ? "forked" : "removed"}-${this.#formerId}`;
    const directory = asideDirectory(this.#layout, label, files);
    beginCopy(this.#layout, { directory, cause: this.#cause }, files);
    if (this.#cause === "damaged") countRepair(this.#layout, { atMs: clock.wallMs(), formerId: this.#formerId }, files);
    if (record?.identity.removed === false) record.removed();
    await moveAside(this.#layout, directory, files);
    log.warn(
      { directory, problem },
      this.#cause === "forked"
        ? "moved the data of the forked member aside; it may hold the only copy of acknowledged writes"
        : "moved the data of the removed member aside; delete it when it isn't needed",
    );
  }

  /** Returns the free bytes that the new member needs: about as much as the former store and log. */
  async #makeRoom(): Promise<number> {
    const { files } = this.#ports;
    const { member, store, wal } = this.#layout;
    const { walDir, movedAsideMax = Number.POSITIVE_INFINITY } = this.#config;
    // Files that may turn out sound don't take the place of the newest damaged copy.
    const own: OldCopy = { directory: member, cause: this.#former.mayBeSound ? "removed" : this.#cause };
    const expired = expiredCopies([own, ...oldCopies(this.#layout, files)], movedAsideMax);
    const logBytes = await files.sizeOf(wal);
    // A log on another disk is copied to this one, and the new log takes its place there.
    const newBytes =
      (await files.sizeOf(store)) +
      (walDir === undefined ? Math.max(logBytes, ROOM_MIB * MIB) : logBytes + ROOM_MIB * MIB);
    const neededBytes = newBytes - (expired.includes(own) && !this.#former.mayBeSound ? await files.sizeOf(member) : 0);
    const older = expired.filter((copy) => copy !== own);
    let lackingBytes = neededBytes - files.freeBytes(member);
    if (lackingBytes <= 0) return neededBytes;
    for (const { directory } of older) lackingBytes -= await files.sizeOf(directory);
    if (lackingBytes <= 0) await discard(this.#layout, () => older, this.#ports);
    return neededBytes;
  }
}

/** Applies --max-moved-aside. */
export async function deleteOldCopies(config: StartConfig, ports: Omit<Ports, "clock">): Promise<void> {
  const { movedAsideMax } = config;
  if (movedAsideMax === undefined) return;
  const layout = dataLayout(config);
  await discard(layout, () => expiredCopies(oldCopies(layout, ports.files), movedAsideMax), ports);
}

/** A copy that can't be read or deleted must not keep a sound member from starting. */
async function discard(
  layout: DataLayout,
  select: () => readonly OldCopy[],
  { files, log }: Omit<Ports, "clock">,
): Promise<void> {
  const onDeleted = ({ directory }: OldCopy): void =>
    log.info({ directory }, "deleted an old copy, by --max-moved-aside");
  try {
    await deleteCopies(layout, select(), { files, onDeleted });
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log.warn({ error: error.message }, "cannot delete an old copy; delete it by hand");
  }
}

function causeOf({ record, moved, problem }: FormerData): CopyCause {
  if (record?.identity.forked) return "forked";
  if (moved !== undefined) return "moved";
  return problem === undefined ? "removed" : "damaged";
}
