// Implements Engines on disk: one subdirectory per engine, and a version file that identifies the owning member.
import { existsSync, readdirSync, rmSync } from "node:fs";
import path from "node:path";
import { assert, type Steps } from "../../../base/index.ts";
import { freeSpace } from "../../../platform/files/index.ts";
import { type Engines, isEngineName } from "../../replica/index.ts";
import { CorruptionError, type Identity, StorageError } from "../../wal/index.ts";
import { freeBytes, makeDirectory, syncNow } from "../directories.ts";
import { LMDB } from "../lmdb/lmdb-format.ts";
import { prefetching } from "../sqlite/prefetch.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { KEPT_WAL_BYTES } from "../sqlite/wal-file.ts";
import { withStorageError } from "../storage-errors.ts";
import { type ConversionOptions, DiskEngine, type DiskEngineOptions } from "./disk-engine.ts";
import {
  newestGeneration,
  pathOf,
  removeAllGenerations,
  removeOtherGenerations,
  removeUnfinishedCopies,
} from "./generations.ts";
import type { EngineSizes, FileFormat } from "./store-file.ts";
import { allowSqlite, claimDirectory, isVersionFile, requireOwner, SQLITE_VERSION } from "./version-file.ts";

const NAME = /^[a-z0-9-]{1,40}$/;
/** Releases up to 0.6.0 add this suffix to a directory while they delete it. */
const REMOVED_SUFFIX = ".removed";

interface EngineDirectoryOptions extends DiskEngineOptions {
  readonly identity: Identity;
  /** Selects the subdirectories that are engines. Others are left alone. The default accepts every valid name. */
  readonly ownsName?: (name: string) => boolean;
}

export class EngineDirectory implements Engines {
  private readonly directory: string;
  private readonly identity: Identity;
  /**
   * The format version. While it is below SQLITE_VERSION, new engines use lmdb, so that earlier releases can read them.
   */
  private version: number;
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
    this.identity = identity;
    this.ownsName = ownsName ?? ((name) => NAME.test(name));
    this.version = withStorageError(`open the store in ${this.directory}`, () => {
      if (options.isReadOnly === true) return requireOwner(this.directory, identity);
      makeDirectory(this.directory);
      const version = claimDirectory(this.directory, identity, readdirSync(this.directory));
      for (const name of readdirSync(this.directory))
        if (name.endsWith(REMOVED_SUFFIX) && this.ownsName(path.parse(name).name)) this.delete(name);
      return version;
    });
  }

  /** Returns "lmdb" if any open engine has not been converted yet. */
  get format(): FileFormat["name"] {
    return [...this.openEngines.values()].some(({ format }) => format === LMDB) ? "lmdb" : "sqlite";
  }

  get preallocatedBytes(): number {
    return this.version < SQLITE_VERSION ? 0 : KEPT_WAL_BYTES;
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
    // lmdb reads through a memory map, for which the kernel reads ahead by itself.
    if (generation?.format === SQLITE) yield* prefetching(pathOf(directory, generation));
  }

  open(name: string): DiskEngine {
    assert(NAME.test(name), "an engine's name has lower-case letters, digits and -");
    assert(!this.openEngines.has(name), "an engine is opened once at a time");
    const newFormat = this.version < SQLITE_VERSION ? LMDB : SQLITE;
    const engine = new DiskEngine(path.join(this.directory, name), { ...this.options, newFormat });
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
   * Converts all open engines to SQLite. See `DiskEngine.convert`. A crash after any of the three steps is safe,
   * because the newest file of an engine determines its format:
   *
   * 1. Write the copy under a temporary name, sync it, and compare it with the original.
   * 2. Raise the format version. From now on, earlier releases reject the directory.
   * 3. Rename the copy to the next generation, sync the directory, and delete the original.
   */
  async convert(options: Omit<ConversionOptions, "beforeSwitch">): Promise<void> {
    const beforeSwitch = async (): Promise<void> => {
      await allowSqlite(this.directory, this.identity);
      this.version = SQLITE_VERSION;
    };
    // The iterator also visits an engine that is opened meanwhile, for a snapshot from the leader.
    for (const engine of this.openEngines.values()) {
      if (engine.format === LMDB) await engine.convert({ ...options, beforeSwitch });
    }
  }

  /**
   * Deletes unfinished copies, and recovers the files on a disk that may be full (see `FileFormat.recover`). This
   * writes even with `isReadOnly`. No engine may be open. Throws CorruptionError or StorageError.
   */
  recover(): void {
    assert(this.openEngines.size === 0, "only closed files are recovered");
    for (const name of this.list()) {
      const directory = path.join(this.directory, name);
      withStorageError(`recover the store in ${directory}`, () => {
        const generation = newestGeneration(directory);
        if (generation === undefined) return;
        syncNow(directory);
        removeUnfinishedCopies(directory);
        generation.format.recover(pathOf(directory, generation));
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

/**
 * Whether an engine lacks the rows of "meta", which come last in a snapshot. An lmdb file is not examined, because a
 * corrupt one can crash the process, and because opening an lmdb store needs no space for a checkpoint.
 */
function isPartlyReceived(directory: string): boolean {
  const generation = newestGeneration(directory);
  if (generation?.format !== SQLITE) return false;
  const file = SQLITE.open(pathOf(directory, generation), { isReadOnly: true, onFailure: () => undefined });
  try {
    const [firstRow] = file.range("meta", {});
    return firstRow === undefined;
  } finally {
    void file.close(); // a read-only file closes immediately
  }
}
