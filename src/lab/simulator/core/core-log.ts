// The durable log of a core replica across restarts: the real write-ahead log, on a simulated disk.

import { type Batch, type Recovered, Wal, type Work } from "../../../db/wal/index.ts";
import type { Snapshot } from "../../../raft/index.ts";
import { type CrashDamage, type CrashOptions, MachineDisk } from "../machine/machine-disk.ts";

const IDENTITY = { clusterId: 1n, memberId: 1n };
/** Small, so that a run creates many segments. */
const SEGMENT_BYTES = 4096;

/** Performs one write at a time. The `begin` methods run up to the first sync, and `finish` completes the write. */
export class CoreLog {
  readonly #disk = new MachineDisk();
  #wal: Wal | undefined;
  /** The log needs a fresh nonce for each opening. */
  #nonce = 0;

  /** Whether a crash now could lose a Ready's writes or a snapshot. */
  get isWriting(): boolean {
    return this.#disk.isAppending;
  }

  /** Recovers from the disk. Throws CorruptionError if synced data is missing. */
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

  /** Completes the write. With `fails`, its first sync fails and the result is false. */
  finish({ fails }: { readonly fails: boolean }): boolean {
    if (fails) {
      this.#disk.failAppend();
      return false;
    }
    this.#disk.finishAppend()?.done();
    this.#workInBackground();
    return true;
  }

  /** Applies a process crash or a power loss to the disk. */
  crash(options: CrashOptions): CrashDamage {
    return this.#disk.crash(options);
  }

  /** Erases the disk. */
  wipe(): void {
    this.#disk.wipe();
  }

  #begin(work: Work | undefined): void {
    if (work !== undefined) this.#disk.beginAppend(work);
  }

  /** In the background the log removes old segments and prepares new ones. A crash may leave that half done. */
  #workInBackground(): void {
    this.#disk.finishBackground()?.done();
    const work = this.#wal?.background({ isMarkDue: true });
    if (work !== undefined) this.#disk.beginBackground(work);
  }
}
