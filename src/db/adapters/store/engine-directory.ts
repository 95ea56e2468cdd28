// Implements Engines on disk: one subdirectory per engine, and a version file that identifies the owning member.
import { readdirSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { assert } from "../../../base/index.ts";
import type { Engines } from "../../replica/index.ts";
import type { Identity } from "../../wal/index.ts";
import { freeBytes, makeDirectory, syncNow } from "../directories.ts";
import { LMDB } from "../lmdb/lmdb-format.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { withStorageError } from "../storage-errors.ts";
import { type ConversionOptions, DiskEngine, type DiskEngineOptions } from "./disk-engine.ts";
import { newestGeneration, pathOf, removeOtherGenerations } from "./generations.ts";
import type { EngineSizes, FileFormat } from "./store-file.ts";
import { allowSqlite, claimDirectory, isVersionFile, requireOwner, SQLITE_VERSION } from "./version-file.ts";

const NAME = /^[a-z0-9-]{1,40}$/;
/** The suffix of directories that are being deleted, so that a crash leaves no engine with missing rows. */
const REMOVED_SUFFIX = ".removed";

export class EngineDirectory implements Engines {
  private readonly directory: string;
  private readonly identity: Identity;
  /**
   * The format version. While it is below SQLITE_VERSION, new engines use lmdb, so that earlier releases can read them.
   */
  private version: number;
  private readonly options: DiskEngineOptions;
  private readonly openEngines = new Map<string, DiskEngine>();
  /** Removed engines that are still being closed. */
  private readonly closing = new Set<Promise<void>>();

  /**
   * Throws IncompatibleError if the directory belongs to another member or a newer version, CorruptionError,
   * StorageError.
   */
  constructor(directory: string, { identity, ...options }: DiskEngineOptions & { readonly identity: Identity }) {
    this.directory = path.resolve(directory);
    this.options = options;
    this.identity = identity;
    this.version = withStorageError(`open the store in ${this.directory}`, () => {
      if (options.isReadOnly === true) return requireOwner(this.directory, identity);
      makeDirectory(this.directory);
      const version = claimDirectory(this.directory, identity, readdirSync(this.directory));
      for (const name of readdirSync(this.directory)) if (name.endsWith(REMOVED_SUFFIX)) this.delete(name);
      return version;
    });
  }

  /** Returns "lmdb" if any open engine has not been converted yet. */
  get format(): FileFormat["name"] {
    return [...this.openEngines.values()].some(({ format }) => format === LMDB) ? "lmdb" : "sqlite";
  }

  list(): readonly string[] {
    const names = withStorageError(`list ${this.directory}`, () => readdirSync(this.directory));
    return names.filter((name) => !isVersionFile(name) && NAME.test(name));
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
    const removed = `${name}${REMOVED_SUFFIX}`;
    withStorageError(`remove the store ${name}`, () => {
      renameSync(path.join(this.directory, name), path.join(this.directory, removed));
      syncNow(this.directory);
      this.delete(removed);
    });
    if (engine === undefined) return;
    const closing = engine.abandon().finally(() => this.closing.delete(closing));
    this.closing.add(closing);
  }

  /** The sum over all open engines. */
  sizes(): EngineSizes {
    const all = [...this.openEngines.values()].map((engine) => engine.sizes());
    const sum = (field: keyof EngineSizes): number => all.reduce((total, sizes) => total + sizes[field], 0);
    return { bytesOnDisk: sum("bytesOnDisk"), bytesInUse: sum("bytesInUse"), checkpointBytes: sum("checkpointBytes") };
  }

  /** Throws system errors. */
  freeBytes(): number {
    return freeBytes(this.directory);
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
        removeOtherGenerations(directory, generation);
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
    rmSync(path.join(this.directory, name), { recursive: true, force: true });
  }
}
