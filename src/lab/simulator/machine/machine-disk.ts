// The disk of one machine across restarts. It executes the write-ahead log's work in steps that a crash can interrupt.
import { Prng } from "../../../base/index.ts";
import { type DiskOperation, StorageError, type Work } from "../../../db/wal/index.ts";
import { CrashDisk } from "./crash-disk.ts";

/** The effect of a crash on unsynced sectors and file names. */
export interface CrashDamage {
  /** False if only the process died. */
  readonly isPowerLost: boolean;
  readonly lost: number;
  /** Counts those that survived in part, or as garbage. */
  readonly torn: number;
  readonly kept: number;
}

/** The kind of a crash. `damage` seeds which unsynced writes survive; without it, none do. */
export interface CrashOptions {
  readonly damage: number | undefined;
  /** The machine keeps its power, so unsynced writes survive. */
  readonly processOnly: boolean;
}

/** The possible outcomes of a crash that has a `damage` seed. */
const CRASH_OUTCOMES = ["process only", "everything", "prefix", "subset", "garbage", "garbage"] as const;

/**
 * The log has at most one append and one piece of background work in progress. Each takes two steps, so that a crash
 * can come between them: `begin...` does everything up to the first sync, `finish...` the rest.
 */
export class MachineDisk {
  #disk: CrashDisk;
  #append: UnfinishedWork | undefined;
  #background: UnfinishedWork | undefined;

  constructor(disk = new CrashDisk()) {
    this.#disk = disk;
  }

  /** The files as a process sees them. */
  get files(): CrashDisk {
    return this.#disk;
  }

  /** Whether a crash now could lose an append. */
  get isAppending(): boolean {
    return this.#append !== undefined;
  }

  /** Runs work to completion, as a starting process does with its repairs. */
  run(work: Work): void {
    for (const operation of work.operations) this.#disk.run(operation);
    work.done();
  }

  beginAppend(work: Work): void {
    this.#append = new UnfinishedWork(work, this.#disk);
  }

  /** Completes the pending append and returns it; undefined if there is none. */
  finishAppend(): Work | undefined {
    const work = this.#append?.finish();
    this.#append = undefined;
    return work;
  }

  /** Fails the first sync of the pending append (see CrashDisk.failSync). */
  failAppend(): void {
    this.#append?.failSync();
  }

  beginBackground(work: Work): void {
    this.#background = new UnfinishedWork(work, this.#disk);
  }

  /** As finishAppend. */
  finishBackground(): Work | undefined {
    const work = this.#background?.finish();
    this.#background = undefined;
    return work;
  }

  /** Simulates a process crash or a power loss, and returns its effect on the unsynced writes. */
  crash({ damage, processOnly }: CrashOptions): CrashDamage {
    const none = { isPowerLost: true, lost: 0, torn: 0, kept: 0 };
    const pending = [this.#append, this.#background];
    this.#append = undefined;
    this.#background = undefined;
    if (processOnly) return { ...none, isPowerLost: false };
    const prng = new Prng(damage ?? 0);
    const outcome = damage === undefined ? "nothing" : prng.pick(CRASH_OUTCOMES);
    if (outcome === "process only") return { ...none, isPowerLost: false };
    if (damage !== undefined) for (const work of pending) work?.runRandomSteps(prng);
    const { unsynced } = this.#disk;
    this.#disk = this.#disk.crashed(outcome, prng);
    if (outcome === "nothing") return { ...none, lost: unsynced };
    return outcome === "everything" ? { ...none, kept: unsynced } : { ...none, torn: unsynced };
  }

  /** Erases the disk. */
  wipe(): void {
    this.#disk = new CrashDisk();
  }
}

/** A WAL job that has been executed up to its first sync. */
class UnfinishedWork {
  readonly #work: Work;
  readonly #disk: CrashDisk;
  readonly #operations: Iterator<DiskOperation>;
  #next: DiskOperation | undefined;

  constructor(work: Work, disk: CrashDisk) {
    this.#work = work;
    this.#disk = disk;
    this.#operations = work.operations[Symbol.iterator]();
    this.#next = this.#nextOperation();
    while (this.#next !== undefined && this.#next.type !== "sync" && this.#next.type !== "sync-directory") this.#step();
  }

  finish(): Work {
    while (this.#next !== undefined) this.#step();
    return this.#work;
  }

  /** Executes a random number of further operations before the power fails. */
  runRandomSteps(prng: Prng): void {
    while (this.#next !== undefined && prng.chance(0.3)) this.#step();
  }

  failSync(): void {
    if (this.#next?.type !== "sync") return;
    try {
      this.#disk.failSync(this.#next.name);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
    }
  }

  #step(): void {
    if (this.#next !== undefined) this.#disk.run(this.#next);
    this.#next = this.#nextOperation();
  }

  #nextOperation(): DiskOperation | undefined {
    const next = this.#operations.next();
    return next.done === true ? undefined : next.value;
  }
}
