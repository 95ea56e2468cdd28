// Gives one simulated process access to its machine's files: the small metadata files, the WAL and the store.
import path from "node:path";
import type { Prng } from "../../../base/index.ts";
import type { FileSystem } from "../../../db/adapters/files/index.ts";
import { sleep } from "../../../db/member/index.ts";
import { IncompatibleError } from "../../../db/wal/index.ts";
import type { StorageAdapters } from "../../../server/start/index.ts";
import { type FreeSpaceCycle, freeBytesAt, MachineDisk, MemoryEngines } from "../../simulator/index.ts";
import type { Incarnation } from "../incarnation.ts";
import { SEGMENT_BYTES, steppedLogDisk, withMaintenance } from "./log-disk.ts";
import type { OpaqueFile, VirtualFiles } from "./virtual-files.ts";

/** The speed of a disk, in ms. */
export interface DiskTiming {
  readonly randomSyncMs: (random: Prng) => number;
  /** The interval at which the commits of the store become durable. */
  readonly flushMs: number;
  readonly openingMsMax: number;
  /** Defaults to a healthy disk. */
  readonly condition?: Readonly<DiskCondition>;
}

/** Injected disk latency. The values may change at any time, even during a sync. */
export interface DiskCondition {
  /** The delay added to each WAL sync. Infinity makes the sync hang. */
  logDelayMs: number;
  /** While true, store commits do not become durable. */
  storeHangs: boolean;
}

export type FileChange = "write" | "sync" | "rename" | "remove";

type Engine = ReturnType<ReturnType<StorageAdapters["openEngines"]>["open"]>;

const MOVE_MS_MAX = 10;
/** A delayed sync notices a change of the condition within this time. */
const DELAY_STEP_MS = 50;
const HEADER_BYTES = 64;

/**
 * Returns the process's file system. `onChange` is called after each modification and may crash the machine, which
 * simulates a crash between two synchronous calls: the call throws, and errors from a dead process are ignored.
 */
export function mountFiles(
  disk: VirtualFiles,
  incarnation: Incarnation,
  onChange?: (change: FileChange) => void,
): FileSystem {
  const perform = (change: FileChange, act: () => void): void => {
    requireAlive(incarnation);
    act();
    onChange?.(change);
    requireAlive(incarnation);
  };
  return {
    exists: (file) => disk.exists(file),
    list: (directory) => disk.list(directory),
    read: (file) => disk.read(file),
    inodeOf: (directory) => disk.inodeOf(directory),
    write: (file, text) => perform("write", () => disk.write(file, text)),
    sync: (file) => perform("sync", () => disk.sync(file)),
    rename: (from, to) => perform("rename", () => disk.rename(from, to)),
    remove: (file) => perform("remove", () => disk.remove(file)),
    makeDirectory: (directory) => perform("write", () => disk.makeDirectory(directory)),
    async move(from, to) {
      await sleep(incarnation, incarnation.random.float() * MOVE_MS_MAX);
      perform("rename", () => disk.rename(from, to));
    },
    async removeTree(directory) {
      if (!disk.exists(directory)) return;
      await sleep(incarnation, incarnation.random.float() * MOVE_MS_MAX);
      perform("remove", () => disk.remove(directory));
    },
    // Virtual files have no sizes or timestamps.
    sizeOf: () => Promise.resolve(0),
    freeBytes: () => (disk.isFull || disk.isTight ? 0 : Number.POSITIVE_INFINITY),
    modifiedMs: () => 0,
  };
}

interface StorageOptions extends Pick<StorageAdapters, "scheduler"> {
  readonly pace: DiskTiming;
  readonly freeSpace?: FreeSpaceCycle | undefined;
  /** See withMaintenance. */
  readonly storeBytes: () => number;
}

/**
 * Returns the process's storage adapters. The WAL and the store are one virtual file each, so that the startup code can
 * check for them and move them like real files.
 */
export function mountStorage(
  disk: VirtualFiles,
  incarnation: Incarnation,
  { scheduler, pace, storeBytes, freeSpace }: StorageOptions,
): StorageAdapters {
  const { random } = incarnation;
  const { condition = { logDelayMs: 0, storeHangs: false } } = pace;
  const delay = (done: () => void, waitedMs = 0): void => {
    const stepMs = Math.min(DELAY_STEP_MS, condition.logDelayMs - waitedMs);
    if (stepMs <= 0) done();
    else incarnation.after(stepMs, () => delay(done, waitedMs + stepMs));
  };
  return {
    scheduler,
    capacityBytes: Number.POSITIVE_INFINITY,
    segmentBytes: SEGMENT_BYTES,
    requireFreeSpace: (directory) => disk.requireSpace(directory),
    async replaceFile(file, text) {
      await sleep(incarnation, pace.randomSyncMs(random));
      requireAlive(incarnation);
      disk.write(file, text);
      for (const synced of [file, path.dirname(file)]) disk.sync(synced);
    },
    openLog(directory) {
      requireAlive(incarnation);
      const { segments } = logFileIn(disk, directory);
      const sync = (done: () => void): unknown => incarnation.after(pace.randomSyncMs(random), () => delay(done));
      return {
        list: () => segments.files.list(),
        read: (name) => segments.files.read(name),
        async perform(work) {
          segments.beginBackground(work);
          await sleep(incarnation, random.float() * pace.openingMsMax);
          segments.finishBackground()?.done();
        },
        openDisk(events) {
          const isFast = random.chance(0.5);
          const appendsNow = (): boolean => isFast && condition.logDelayMs === 0;
          return steppedLogDisk(segments, events, { clock: incarnation, sync, appendsNow });
        },
        close: () => Promise.resolve(),
      };
    },
    openEngines(directory, { identity }) {
      requireAlive(incarnation);
      const store = storeFileIn(disk, directory);
      store.owner ??= identity.memberId;
      if (store.owner !== identity.memberId) throw new IncompatibleError(`${directory} belongs to another member`);
      const { engines } = store;
      const flushing = incarnation.every(pace.flushMs, () => {
        if (!condition.storeHangs) engines.prepareFlush()();
      });
      const close = async (): Promise<void> => {
        flushing.cancel();
        if (!incarnation.isDead) engines.prepareFlush()();
      };
      return {
        ...withMaintenance(engines, storeBytes),
        ...(freeSpace && freeSpaceQueries(freeSpace, incarnation, pace)),
        close,
      };
    },
  };
}

/** Lets engines report their free space. A query in the background takes as long as a sync. */
function freeSpaceQueries(cycle: FreeSpaceCycle, incarnation: Incarnation, pace: DiskTiming) {
  const offset = incarnation.random.integer({ from: 1, to: cycle.bytes.length });
  const freeBytes = (): number => freeBytesAt(cycle, incarnation.now(), offset);
  return {
    freeBytes,
    async freeSpace() {
      const bytes = freeBytes();
      await sleep(incarnation, pace.randomSyncMs(incarnation.random));
      return { freeBytes: bytes, usableBytes: bytes };
    },
  };
}

/** Simulates a buggy release: the first read of a store throws, even if the store is intact. */
export function withFaultyRelease(adapters: StorageAdapters): StorageAdapters {
  let hasThrown = false;
  const faulty = (engine: Engine): Engine =>
    new Proxy(engine, {
      get(target, key) {
        if (key === "view" && !hasThrown) {
          hasThrown = true;
          throw new TypeError("the release has a bug");
        }
        const value: unknown = Reflect.get(target, key);
        return typeof value === "function" ? value.bind(target) : value;
      },
    });
  return {
    ...adapters,
    openEngines(directory, options) {
      const engines = adapters.openEngines(directory, options);
      return { ...engines, open: (...args) => faulty(engines.open(...args)) };
    },
  };
}

/** Flips a bit in the header of a WAL segment. A flip elsewhere might hit unused bytes or an unsynced record. */
export function flipBit(disk: VirtualFiles, logDirectory: string, random: Prng): void {
  const { files } = logFileIn(disk, logDirectory).segments;
  const name = files.list().findLast((each) => each.endsWith(".wal")) ?? "";
  const bytes = files.read(name) ?? new Uint8Array(0);
  const at = random.integer({ from: 0, to: HEADER_BYTES - 1 });
  bytes[at] = (bytes[at] ?? 0) ^ (1 << random.integer({ from: 0, to: 7 }));
  files.put(name, bytes);
}

/** Returns the WAL in a directory, and creates it if it is missing. */
export function logFileIn(disk: VirtualFiles, directory: string): LogFile {
  return disk.openOpaque(path.join(directory, "segments"), LogFile);
}

/** Returns the store in a directory, and creates it if it is missing. */
export function storeFileIn(disk: VirtualFiles, directory: string): StoreFile {
  return disk.openOpaque(path.join(directory, "engines"), StoreFile);
}

class LogFile implements OpaqueFile {
  segments = new MachineDisk();

  get isEmpty(): boolean {
    return this.segments.files.list().length === 0;
  }

  copy(): LogFile {
    return Object.assign(new LogFile(), { segments: new MachineDisk(this.segments.files.copy()) });
  }

  crash(random: Prng, { isPowerLost }: { readonly isPowerLost: boolean }): void {
    this.segments.crash({ damage: random.uint32(), processOnly: !isPowerLost });
  }
}

class StoreFile implements OpaqueFile {
  owner: bigint | undefined;
  engines = new MemoryEngines();

  copy(): StoreFile {
    return Object.assign(new StoreFile(), { owner: this.owner, engines: this.engines.copy() });
  }

  crash(random: Prng, { isPowerLost }: { readonly isPowerLost: boolean }): void {
    if (isPowerLost) this.engines = this.engines.afterPowerLoss(random);
  }
}

function requireAlive({ name, isDead }: Incarnation): void {
  if (isDead) throw new Error(`${name} has crashed`);
}
