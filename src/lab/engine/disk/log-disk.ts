// Implements a member's WAL and store interfaces on top of the simulated disk and the in-memory storage engines.
import type { Clock } from "../../../base/index.ts";
import type { LogDisk, LogDiskEvents, MemberStorage } from "../../../db/member/index.ts";
import type { MachineDisk, MemoryEngines } from "../../simulator/index.ts";

/** The WAL segment size. The default of 16 MiB would be allocated twice for each member of each run. */
export const SEGMENT_BYTES = 64 * 1024;

interface LogTiming {
  readonly clock: Clock;
  /** Calls `done` when a sync has ended. */
  readonly sync: (done: () => void) => void;
  /** Whether appends finish before they return, as on a fast disk. */
  readonly appendsNow: () => boolean;
}

/**
 * Adds size reporting and a no-op defragmentation to in-memory engines. They have no file, so `storeBytes`, the size of
 * the store's rows, is reported as their size.
 */
export function withMaintenance(engines: MemoryEngines, storeBytes: () => number): MemberStorage["engines"] {
  return {
    list: () => engines.list(),
    open: (name) => engines.open(name),
    remove: (name) => engines.remove(name),
    sizes: () => ({ bytesOnDisk: storeBytes(), bytesInUse: storeBytes() }),
    defragment: () => Promise.resolve(),
  };
}

/** Returns a LogDisk that performs each job up to its first sync immediately, and the rest when the sync completes. */
export function steppedLogDisk(
  disk: MachineDisk,
  events: LogDiskEvents,
  { clock, sync, appendsNow }: LogTiming,
): LogDisk {
  let inFlight = 0;
  const finishLater = (finish: (ms: number) => void): void => {
    const beganMs = clock.now();
    inFlight++;
    sync(() => {
      inFlight--;
      finish(clock.now() - beganMs);
    });
  };
  return {
    perform({ append, background }) {
      if (append !== undefined) {
        disk.beginAppend(append);
        finishLater((ms) => {
          if (disk.finishAppend() !== undefined) events.appended(ms);
        });
      }
      if (background !== undefined) {
        disk.beginBackground(background);
        finishLater(() => {
          if (disk.finishBackground() !== undefined) events.backgroundDone();
        });
      }
    },
    appendNow(work) {
      if (!appendsNow()) return undefined;
      disk.beginAppend(work);
      disk.finishAppend();
      return 0;
    },
    get isWorking() {
      return inFlight > 0;
    },
    async idle() {
      while (inFlight > 0) await new Promise<void>((resolve) => clock.nextTurn(resolve));
    },
  };
}
