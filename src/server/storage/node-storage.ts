// The storage adapters of a server: the log and the store in real files.
import { DiskShell, EngineDirectory, NodeDisk, replaceFile } from "../../db/adapters/index.ts";
import { memoryBudget } from "../process/memory-limit.ts";
import { processHost } from "../process-host.ts";
import type { StorageAdapters } from "./data-files.ts";
import { requireFreeSpace } from "./errors.ts";

/** `onCommit` receives the time after which a commit to an engine became durable. */
export function nodeStorage(onCommit: (seconds: number) => void): StorageAdapters {
  return {
    scheduler: processHost.scheduler,
    capacityBytes: memoryBudget().capacityBytes,
    openLog(directory) {
      const disk = new NodeDisk(directory);
      return {
        list: () => disk.list(),
        read: (name) => disk.read(name),
        perform: (work) => disk.perform(work),
        openDisk: (events) => new DiskShell(disk, events),
        close: () => disk.close(),
      };
    },
    openEngines: (directory, options) => new EngineDirectory(directory, { ...options, onCommit }),
    requireFreeSpace,
    replaceFile,
  };
}
