// Executes the WAL's disk operations in two independent lanes: one for appends and one for background work.

import { isSystemError } from "../../base/index.ts";
import { type DiskOperation, StorageError, type Work } from "../wal/index.ts";
import { BlockingPolicy, type LoopTime } from "./blocking-policy.ts";
import type { NodeDisk } from "./node-disk.ts";
import { isOutOfSpace } from "./out-of-space.ts";

/** The operations of a Work. Its `done` is called by the replica, not by this shell. */
type Operations = Pick<Work, "operations" | "optional">;

/** All functions are called from the event loop, never synchronously from a method of the shell. */
export interface DiskEvents {
  /** An append is durable, `ms` after it was started. */
  readonly appended: (ms: number) => void;
  /** A piece of background work is done. */
  readonly backgroundDone: () => void;
  /**
   * An operation has failed, so it isn't known what is durable. Called once; the shell then does nothing more, and
   * neither lane reports anything. A sync is never retried, because a second one may succeed without writing anything.
   * The process must stop.
   */
  readonly failed: (error: StorageError) => void;
}

/** At most one piece of work per lane is in flight: the log returns the next one only when the last one is done. */
export class DiskShell {
  private readonly disk: NodeDisk;
  private readonly events: DiskEvents;
  private readonly policy: Pick<BlockingPolicy, "mayBlock" | "ended">;
  private hasFailed = false;
  private readonly inFlight = new Set<Promise<void>>();

  constructor(
    disk: NodeDisk,
    events: DiskEvents,
    policy: Pick<BlockingPolicy, "mayBlock" | "ended"> = new BlockingPolicy(),
  ) {
    this.policy = policy;
    this.disk = disk;
    this.events = events;
  }

  /** Starts the disk work from a replica's Effects, and returns immediately. */
  perform({
    append,
    background,
  }: {
    readonly append: Operations | undefined;
    readonly background: Operations | undefined;
  }): void {
    if (append !== undefined) {
      const startedAt = performance.now();
      this.begin(append, () => {
        const ms = performance.now() - startedAt;
        this.policy.ended(ms, loopTime());
        this.events.appended(ms);
      });
    }
    if (background !== undefined) this.begin(background, this.events.backgroundDone);
  }

  /**
   * Performs an append with one blocking call, if it is likely to be fast and the event loop is idle enough. Returns
   * its duration in ms, or undefined if the append was not attempted. Throws StorageError, which is fatal like
   * `DiskEvents.failed`.
   */
  appendNow({ operations }: Operations): number | undefined {
    const write = this.hasFailed ? undefined : this.disk.durableWriteOf(operations);
    if (write === undefined || !this.policy.mayBlock(write.bytes.length, loopTime())) return undefined;
    const startedAt = performance.now();
    try {
      this.disk.writeNow(write);
    } catch (error) {
      this.hasFailed = true;
      throw error;
    }
    const ms = performance.now() - startedAt;
    this.policy.ended(ms, loopTime());
    return ms;
  }

  /** Whether work is in flight. */
  get isWorking(): boolean {
    return this.inFlight.size > 0;
  }

  /** Resolves when no work is in flight, including work that is started meanwhile. */
  async idle(): Promise<void> {
    while (this.inFlight.size > 0) await Promise.all(this.inFlight);
  }

  private begin(work: Operations, done: () => void): void {
    if (this.hasFailed) return;
    const lane = this.run(work, done).finally(() => this.inFlight.delete(lane));
    this.inFlight.add(lane);
  }

  private async run({ operations, optional }: Operations, done: () => void): Promise<void> {
    try {
      if (optional === undefined) await this.disk.runAll(operations);
      else optional.isSkipped = !(await this.runIfSpace(operations, optional.temporaryFile));
    } catch (error) {
      if (this.hasFailed) return;
      this.hasFailed = true;
      this.events.failed(error instanceof StorageError ? error : new StorageError(String(error), { cause: error }));
      return;
    }
    // The other lane may have failed meanwhile.
    if (!this.hasFailed) done();
  }

  /** Returns false, and leaves no temporary file behind, if the disk has no space for that file. */
  private async runIfSpace(operations: Iterable<DiskOperation>, temporaryFile: string): Promise<boolean> {
    for (const operation of operations) {
      try {
        await this.disk.run(operation);
      } catch (error) {
        const needsSpace = operation.type === "create" || operation.type === "write" || operation.type === "rename";
        if (!needsSpace || !isOutOfSpace(error)) throw error;
        await this.removeIfPresent(temporaryFile);
        return false;
      }
    }
    return true;
  }

  private async removeIfPresent(name: string): Promise<void> {
    try {
      await this.disk.run({ type: "remove", name });
    } catch (error) {
      const isMissing = error instanceof StorageError && isSystemError(error.cause) && error.cause.code === "ENOENT";
      if (!isMissing) throw error;
    }
  }
}

function loopTime(): LoopTime {
  return { now: performance.now(), idleMs: performance.nodeTiming.idleTime };
}
