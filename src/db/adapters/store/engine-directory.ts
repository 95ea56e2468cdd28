// The Engines port on disk: a directory with one lmdb engine per subdirectory, and a version file that names its
// member.
import { readdirSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { assert } from "../../../base/index.ts";
import type { Engines } from "../../replica/index.ts";
import type { Identity } from "../../wal/index.ts";
import { freeBytes, makeDirectory, syncNow } from "../directories.ts";
import type { EngineSizes } from "../lmdb/lmdb-file.ts";
import { withStorageError } from "../storage-errors.ts";
import { DiskEngine, type DiskEngineOptions } from "./disk-engine.ts";
import { claimDirectory, isVersionFile, requireOwner } from "./version-file.ts";

const NAME = /^[a-z0-9-]{1,40}$/;
/** The suffix of directories that are being deleted, so that a crash leaves no engine with missing rows. */
const REMOVED = ".removed";

export class EngineDirectory implements Engines {
  private readonly directory: string;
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
    withStorageError(`open the store in ${this.directory}`, () => {
      if (options.isReadOnly === true) return requireOwner(this.directory, identity);
      makeDirectory(this.directory);
      claimDirectory(this.directory, identity, readdirSync(this.directory));
      for (const name of readdirSync(this.directory)) if (name.endsWith(REMOVED)) this.delete(name);
    });
  }

  list(): readonly string[] {
    const names = withStorageError(`list ${this.directory}`, () => readdirSync(this.directory));
    return names.filter((name) => !isVersionFile(name) && NAME.test(name));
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
    const removed = `${name}${REMOVED}`;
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
    const sum = (of: keyof EngineSizes): number => all.reduce((total, sizes) => total + sizes[of], 0);
    return { bytesOnDisk: sum("bytesOnDisk"), bytesInUse: sum("bytesInUse") };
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
