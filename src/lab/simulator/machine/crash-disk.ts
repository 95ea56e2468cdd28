// An in-memory disk that simulates power loss. Synced data survives, and so may any part of the unsynced data.
import type { Prng } from "../../../base/index.ts";
import { type DiskOperation, type DiskReader, type ReadOperation, StorageError } from "../../../db/wal/index.ts";

export const DISK_SECTOR_BYTES = 512;

interface File {
  /** The contents that reads return, and the contents that are certain to survive. */
  bytes: Uint8Array;
  durable: Uint8Array;
  /** The offsets of the sectors that have been written since the last sync. */
  readonly dirty: Set<number>;
}

/** One directory operation. It survives a crash entirely or not at all. */
interface NameChange {
  readonly removedName: string | undefined;
  readonly name: string | undefined;
  readonly file: File | undefined;
}

/** The part of the unsynced data that survives a power loss. */
export type CrashClass =
  | "nothing"
  | "everything"
  /** A prefix of the dirty sectors, and a prefix of the directory operations. */
  | "prefix"
  /** A random subset of the dirty sectors and directory operations. */
  | "subset"
  /** Like "subset", but lost sectors are filled with random bytes. */
  | "garbage";

export const CRASH_CLASSES: readonly CrashClass[] = ["nothing", "everything", "prefix", "subset", "garbage"];

/** A single fault of one operation. */
export type OperationFault = "EIO" | "ENOSPC" | "short write";

export class CrashDisk implements DiskReader {
  readonly #names = new Map<string, File>();
  #durableNames = new Map<string, File>();
  #nameChanges: NameChange[] = [];

  /** The number of sectors and directory operations that a power loss could lose. */
  get unsynced(): number {
    let unsynced = this.#nameChanges.length;
    for (const { dirty } of this.#names.values()) unsynced += dirty.size;
    return unsynced;
  }

  list(): readonly string[] {
    return [...this.#names.keys()].sort();
  }

  read(name: string): Uint8Array | undefined {
    return this.#names.get(name)?.bytes.slice();
  }

  run(operation: DiskOperation): void {
    switch (operation.type) {
      case "create": {
        const file = newFile(new Uint8Array(operation.length), new Uint8Array(0));
        markDirty(file, 0, operation.length);
        return this.#changeName({ removedName: undefined, name: operation.name, file });
      }
      case "write":
        return write(this.#file(operation.name), operation);
      case "sync":
        return sync(this.#file(operation.name));
      case "read":
        return this.#readInto(operation);
      case "rename":
        return this.#changeName({ removedName: operation.from, name: operation.to, file: this.#file(operation.from) });
      case "remove":
        this.#file(operation.name);
        return this.#changeName({ removedName: operation.name, name: undefined, file: undefined });
      case "sync-directory":
        this.#durableNames = new Map(this.#names);
        this.#nameChanges = [];
    }
  }

  /** Fails with `fault`, after any partial effect. */
  runWithFault(operation: DiskOperation, fault: OperationFault): never {
    if (fault === "short write" && operation.type === "write") {
      const bytes = operation.bytes.subarray(0, Math.floor(operation.bytes.length / 2));
      this.run({ ...operation, bytes });
    }
    throw new StorageError(`${operation.type}: ${fault}`);
  }

  /** Fails a sync. As on Linux, the unwritten sectors are marked clean nonetheless. Throws StorageError. */
  failSync(name: string): never {
    this.#file(name).dirty.clear();
    throw new StorageError(`sync of ${name}: EIO`);
  }

  /** A copy of the disk as a power loss now would leave it. This disk is unchanged. */
  crashed(kind: CrashClass, prng: Prng): CrashDisk {
    const survivor = new CrashDisk();
    const names = new Map(this.#durableNames);
    for (const change of surviving(this.#nameChanges, kind, prng)) apply(names, change);
    for (const [name, file] of names) survivor.put(name, crashedBytes(file, kind, prng));
    return survivor;
  }

  /** An independent copy of the disk. */
  copy(): CrashDisk {
    const copy = new CrashDisk();
    for (const [name, { bytes }] of this.#names) copy.put(name, bytes.slice());
    return copy;
  }

  /** Creates a durable file. */
  put(name: string, bytes: Uint8Array): void {
    const file = newFile(bytes, bytes.slice());
    this.#names.set(name, file);
    this.#durableNames.set(name, file);
  }

  delete(name: string): void {
    this.#names.delete(name);
    this.#durableNames.delete(name);
  }

  #file(name: string): File {
    const file = this.#names.get(name);
    if (file === undefined) throw new StorageError(`no such file: ${name}`);
    return file;
  }

  #readInto(operation: ReadOperation): void {
    const { name, at, into } = operation;
    const file = this.#names.get(name);
    if (file === undefined) operation.error = "no such file";
    else into.set(file.bytes.subarray(at, at + into.length));
  }

  #changeName(change: NameChange): void {
    apply(this.#names, change);
    this.#nameChanges.push(change);
  }
}

function newFile(bytes: Uint8Array, durable: Uint8Array): File {
  return { bytes, durable, dirty: new Set() };
}

function write(file: File, { at, bytes }: DiskOperation & { type: "write" }): void {
  const end = at + bytes.length;
  if (end > file.bytes.length) {
    const longer = new Uint8Array(end);
    longer.set(file.bytes);
    file.bytes = longer;
  }
  file.bytes.set(bytes, at);
  markDirty(file, at, end);
}

function markDirty(file: File, from: number, to: number): void {
  for (let at = from - (from % DISK_SECTOR_BYTES); at < to; at += DISK_SECTOR_BYTES) file.dirty.add(at);
}

/** Persists the dirty sectors. A sector whose sync failed is no longer dirty, so it keeps its old durable content. */
function sync(file: File): void {
  const { bytes, dirty } = file;
  if (file.durable.length < bytes.length) {
    const longer = new Uint8Array(bytes.length);
    longer.set(file.durable);
    file.durable = longer;
  }
  for (const at of dirty) file.durable.set(bytes.subarray(at, at + DISK_SECTOR_BYTES), at);
  dirty.clear();
}

function apply(names: Map<string, File>, { removedName, name, file }: NameChange): void {
  if (removedName !== undefined) names.delete(removedName);
  if (name !== undefined && file !== undefined) names.set(name, file);
}

function surviving<T>(all: readonly T[], kind: CrashClass, prng: Prng): readonly T[] {
  if (kind === "nothing") return [];
  if (kind === "everything") return all;
  if (kind === "prefix") return all.slice(0, prng.integer({ from: 0, to: all.length }));
  return all.filter(() => prng.chance(0.5));
}

function crashedBytes(file: File, kind: CrashClass, prng: Prng): Uint8Array {
  if (file.dirty.size === 0) return file.durable.slice();
  const dirty = [...file.dirty].sort((a, b) => a - b);
  const kept = surviving(dirty, kind, prng);
  const last = kept[kept.length - 1];
  const keptLength = last === undefined ? 0 : Math.min(last + DISK_SECTOR_BYTES, file.bytes.length);
  const result = new Uint8Array(Math.max(file.durable.length, keptLength));
  result.set(file.durable);
  for (const at of kept) result.set(file.bytes.subarray(at, Math.min(at + DISK_SECTOR_BYTES, result.length)), at);
  if (kind !== "garbage") return result;
  const lost = new Set(dirty);
  for (const at of kept) lost.delete(at);
  for (const at of lost) {
    const end = Math.min(at + DISK_SECTOR_BYTES, result.length);
    for (let offset = at; offset < end; offset++) result[offset] = prng.uint32() & 0xff;
  }
  return result;
}
