// Implements Engines on disk: one subdirectory per engine, and a version file that identifies the owning member.
import { existsSync, readdirSync, rmSync } from "node:fs";
import path from "node:path";
import { assert, type Steps } from "../../../base/index.ts";
import { freeSpace, usableBytes } from "../../../platform/files/index.ts";
import type { AvailableSpace } from "../../mvcc/index.ts";
import { type Engines, isEngineName } from "../../replica/index.ts";
import { CorruptionError, type Identity, StorageError } from "../../wal/index.ts";
import { freeBytes, makeDirectory, syncNow } from "../directories.ts";
import { prefetching } from "../sqlite/prefetch.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { KEPT_WAL_BYTES } from "../sqlite/wal-file.ts";
import { withStorageError } from "../storage-errors.ts";
import { DiskEngine, type DiskEngineOptions } from "./disk-engine.ts";
import {
  newestGeneration,
  pathOf,
  removeAllGenerations,
  removeOtherGenerations,
  removeUnfinishedCopies,
} from "./generations.ts";
import type { EngineSizes } from "./store-file.ts";
import { claimDirectory, isVersionFile, requireOwner } from "./version-file.ts";

const NAME = /^[a-z0-9-]{1,40}$/;
/** Releases up to 0.6.0 add this suffix to a directory while they delete it. */
const REMOVED_SUFFIX = ".removed";

interface EngineDirectoryOptions extends DiskEngineOptions {
  readonly identity: Identity;
  /** Selects the subdirectories that are engines. Others are left alone. The default accepts every valid name. */
  readonly ownsName?: (name: string) => boolean;
}

export class EngineDirectory implements Engines {
  readonly preallocatedBytes = KEPT_WAL_BYTES;
  private readonly directory: string;
  private readonly ownsName: (name: string) => boolean;
  private readonly options: DiskEngineOptions;
  private readonly openEngines = new Map<string, DiskEngine>();
  /** Removed engines that are still being closed. */
  private readonly closing = new Set<Promise<void>>();

  /**
   * Throws IncompatibleError if the directory belongs to another member or a newer version, CorruptionError,
   * StorageError.
   */
  constructor(directory: string, { identity, ownsName, ...options }: EngineDirectoryOptions) {
    this.directory = path.resolve(directory);
    this.options = options;
    this.ownsName = ownsName ?? ((name) => NAME.test(name));
    withStorageError(`open the store in ${this.directory}`, () => {
      if (options.isReadOnly === true) return void requireOwner(this.directory, identity);
      makeDirectory(this.directory);
      claimDirectory(this.directory, identity, readdirSync(this.directory));
      for (const name of readdirSync(this.directory))
        if (name.endsWith(REMOVED_SUFFIX) && this.ownsName(path.parse(name).name)) this.delete(name);
    });
  }

  list(): readonly string[] {
    const names = withStorageError(`list ${this.directory}`, () => readdirSync(this.directory));
    return names.filter((name) => !isVersionFile(name) && this.ownsName(name));
  }

  hasDatabase(name: string): boolean {
    const directory = path.join(this.directory, name);
    return withStorageError(`list ${directory}`, () => newestGeneration(directory) !== undefined);
  }

  *prefetching(name: string): Steps<void> {
    assert(!this.openEngines.has(name), "only a closed file is prefetched");
    const directory = path.join(this.directory, name);
    if (!existsSync(directory)) return;
    const generation = withStorageError(`list ${directory}`, () => newestGeneration(directory));
    if (generation?.format === SQLITE) yield* prefetching(pathOf(directory, generation));
  }

  open(name: string): DiskEngine {
    assert(NAME.test(name), "an engine's name has lower-case letters, digits and -");
    assert(!this.openEngines.has(name), "an engine is opened once at a time");
    const engine = new DiskEngine(path.join(this.directory, name), this.options);
    this.openEngines.set(name, engine);
    return engine;
  }

  remove(name: string): void {
    const engine = this.openEngines.get(name);
    this.openEngines.delete(name);
    if (this.options.isReadOnly === true) return;
    withStorageError(`remove the store ${name}`, () => this.delete(name));
    if (engine === undefined) return;
    const closing = engine.abandon().finally(() => this.closing.delete(closing));
    this.closing.add(closing);
  }

  removeUnfinished(name: string): void {
    if (this.options.isReadOnly === true) return;
    const directory = path.join(this.directory, name);
    try {
      withStorageError(`clean up ${directory}`, () => {
        removeUnfinishedCopies(directory);
        if (isPartlyReceived(directory)) this.remove(name);
      });
    } catch (error) {
      // An unreadable engine may be complete. It must not prevent the startup, which removes it later.
      if (!(error instanceof CorruptionError || error instanceof StorageError)) throw error;
    }
  }

  markVerified(name: string): void {
    if (this.options.isReadOnly !== true) this.removeOldGenerations(name);
  }

  /** Deletes the files that a verified engine's file has replaced, even with `isReadOnly`. Throws StorageError. */
  removeOldGenerations(name: string): void {
    const directory = path.join(this.directory, name);
    withStorageError(`clean up ${directory}`, () => {
      const generation = newestGeneration(directory);
      if (generation !== undefined) removeOtherGenerations(directory, generation);
    });
  }

  /** Deletes the temporary files that a crash has left in an engine, even with `isReadOnly`. Throws StorageError. */
  removeUnfinishedCopies(name: string): void {
    const directory = path.join(this.directory, name);
    withStorageError(`clean up ${directory}`, () => removeUnfinishedCopies(directory));
  }

  /** The sum over all open engines. */
  sizes(): EngineSizes {
    const all = [...this.openEngines.values()].map((engine) => engine.sizes());
    const sum = (field: keyof EngineSizes): number => all.reduce((total, sizes) => total + sizes[field], 0);
    return { bytesOnDisk: sum("bytesOnDisk"), bytesInUse: sum("bytesInUse"), checkpointBytes: sum("checkpointBytes") };
  }

  /** The disk space of the copies that backups and snapshot transfers read. */
  get copyBytes(): number {
    return this.options.views?.copyBytes ?? 0;
  }

  /** Throws system errors. */
  freeBytes(): number {
    return freeBytes(this.directory);
  }

  /** Throws system errors. */
  usableBytes(): number {
    return usableBytes(this.directory);
  }

  limitViews(availableBytes: AvailableSpace): void {
    if (this.options.views !== undefined) this.options.views.availableBytes = availableBytes;
  }

  /** Rejects with system errors. */
  freeSpace(): ReturnType<typeof freeSpace> {
    return freeSpace(this.directory);
  }

  /**
   * Returns the unused space of all open engines to the file system. See `DiskEngine.defragment`.
   */
  async defragment(reserveBytes?: () => number): Promise<void> {
    for (const [name, engine] of [...this.openEngines]) {
      await engine.flushed();
      if (this.openEngines.get(name) === engine) await engine.defragment(reserveBytes); // unless it was removed meanwhile
    }
  }

  /**
   * Deletes unfinished copies, and recovers the files on a disk that may be full (see `WritableFormat.recover`). This
   * writes even with `isReadOnly`. No engine may be open. Throws CorruptionError or StorageError.
   */
  recover(): void {
    assert(this.openEngines.size === 0, "only closed files are recovered");
    for (const name of this.list()) {
      const directory = path.join(this.directory, name);
      withStorageError(`recover the store in ${directory}`, () => {
        const generation = newestGeneration(directory);
        if (generation?.format !== SQLITE) return;
        syncNow(directory);
        removeUnfinishedCopies(directory);
        SQLITE.recover(pathOf(directory, generation));
      });
    }
  }

  /** Closes all engines when everything committed is durable. */
  async close(): Promise<void> {
    const engines = [...this.openEngines.values()];
    this.openEngines.clear();
    await Promise.all([...engines.map((engine) => engine.close()), ...this.closing]);
  }

  private delete(name: string): void {
    removeAllGenerations(path.join(this.directory, name));
  }
}

/** Deletes a member's closed engines and their version file, but no other files. Throws system errors. */
export function removeEngines(directory: string): void {
  if (!existsSync(directory)) return;
  for (const name of readdirSync(directory)) {
    if (isEngineName(name)) removeAllGenerations(path.join(directory, name));
    else if (isVersionFile(name)) rmSync(path.join(directory, name));
  }
}

/** Whether an engine lacks the rows of "meta", which come last in a snapshot. */
function isPartlyReceived(directory: string): boolean {
  const generation = newestGeneration(directory);
  if (generation === undefined) return false;
  const file = generation.format.openReadOnly(pathOf(directory, generation));
  try {
    const [firstRow] = file.range("meta", {});
    return firstRow === undefined;
  } finally {
    void file.close(); // a read-only file closes immediately
  }
}
