// The durable log of one replica of the bare core over all its lives: the log that ships, on a disk that can lose power.

import { type Batch, type Recovered, Wal, type Work } from "../../../db/wal/index.ts";
import type { Snapshot } from "../../../raft/index.ts";
import { type CrashDamage, type CrashFate, MachineDisk } from "../machine/machine-disk.ts";

const IDENTITY = { clusterId: 1n, memberId: 1n };
/** Small, so that a run passes many segments. */
const SEGMENT_BYTES = 4096;

/** One write at a time: `begin...` does everything up to the first sync, `finish` the rest. */
export class CoreLog {
  readonly #disk = new MachineDisk();
  #wal: Wal | undefined;
  /** Drawn anew for each opening, as the log wants it. */
  #nonce = 0;

  /** Whether a crash now could lose what a Ready or a snapshot said. */
  get isWriting(): boolean {
    return this.#disk.isAppending;
  }

  /** A new life reads the disk. Throws CorruptionError when something that was synced is missing. */
  open(): Recovered {
    const options = { identity: IDENTITY, nonce: ++this.#nonce, segmentBytes: SEGMENT_BYTES };
    const { wal, recovered, repairs } = Wal.open(this.#disk.files, options);
    this.#disk.run(repairs);
    this.#wal = wal;
    return recovered;
  }

  beginAppend(batch: Batch): void {
    this.#begin(this.#wal?.append([batch]));
  }

  beginSnapshot(snapshot: Snapshot): void {
    this.#disk.finishBackground()?.done();
    this.#begin(this.#wal?.saveSnapshot(snapshot));
  }

  /** With `fails`, the first sync does; then it returns false. */
  finish({ fails }: { readonly fails: boolean }): boolean {
    if (fails) {
      this.#disk.failAppend();
      return false;
    }
    this.#disk.finishAppend()?.done();
    this.#workInBackground();
    return true;
  }

  /** The process dies, and perhaps the machine with it. */
  crash(fate: CrashFate): CrashDamage {
    return this.#disk.crash(fate);
  }

  /** The disk is lost. */
  wipe(): void {
    this.#disk.wipe();
  }

  #begin(work: Work | undefined): void {
    if (work !== undefined) this.#disk.beginAppend(work);
  }

  /** Beside the appends the log removes what it no longer needs, and prepares what comes; a crash can find it half done. */
  #workInBackground(): void {
    this.#disk.finishBackground()?.done();
    const work = this.#wal?.background({ isMarkDue: true });
    if (work !== undefined) this.#disk.beginBackground(work);
  }
}
