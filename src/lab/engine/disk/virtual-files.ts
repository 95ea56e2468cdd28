// The file system of a simulated machine. Synced data survives a power loss, and so does a random part of the rest.
//
// As in a journaling file system, directory changes become durable in order, unless a sync of their directory persists
// them earlier. File contents are persisted independently, so renaming an unsynced file may leave it torn.
import path from "node:path";
import type { Prng } from "../../../base/index.ts";
import type { FileSystem } from "../../../db/adapters/files/index.ts";

/** A file that implements its own crash model: a WAL or a store. */
export interface OpaqueFile {
  crash(random: Prng, options: { readonly isPowerLost: boolean }): void;
  /** Returns an independent copy that includes unsynced writes. */
  copy(): OpaqueFile;
  /** True while the corresponding real files would not exist yet. Directory listings then omit this file. */
  readonly isEmpty?: boolean;
}

class TextFile {
  text = "";
  syncedText = "";
}

class Directory {
  entries = new Map<string, Inode>();
  readonly syncedEntries = new Map<string, Inode>();
  /** The directory over which this one is mounted. */
  mountPoint: Directory | undefined;
}

type Inode = Directory | TextFile | OpaqueFile;

/** A change to a directory entry. An undefined inode removes the entry. */
interface Link {
  readonly directory: Directory;
  readonly name: string;
  readonly inode: Inode | undefined;
}

/** The synchronous file operations. mount.ts adds the others. */
export type SmallFiles = Omit<FileSystem, "move" | "removeTree" | "sizeOf" | "freeBytes" | "modifiedMs">;

export class VirtualFiles implements SmallFiles {
  /** While true, writes fail with ENOSPC. Renames and removals still succeed. */
  isFull = false;
  /** Files can be written, but a second copy of the data wouldn't fit. */
  isTight = false;
  readonly #root = new Directory();
  /** The directories that have been assigned an inode number, which is their index here. */
  readonly #directoriesByInode: Directory[] = [];
  /** The directory changes that are not yet durable, oldest first. Each group of links is atomic. */
  #journal: (readonly Link[])[] = [];

  exists(file: string): boolean {
    return this.#find(file) !== undefined;
  }

  list(directory: string): readonly string[] {
    const { entries } = this.#require(directory, Directory);
    return [...entries].flatMap(([name, inode]) => ("isEmpty" in inode && inode.isEmpty ? [] : name));
  }

  inodeOf(directory: string): string {
    const inode = this.#require(directory, Directory);
    if (!this.#directoriesByInode.includes(inode)) this.#directoriesByInode.push(inode);
    return `${this.#directoriesByInode.indexOf(inode)}`;
  }

  read(file: string): string {
    return this.#require(file, TextFile).text;
  }

  /** Throws ENOSPC if the disk is full. */
  requireSpace(file: string): void {
    if (this.isFull) throw systemError("ENOSPC", file);
  }

  write(file: string, text: string): void {
    this.requireSpace(file);
    if (!this.exists(file)) this.#applyLinks([this.#link(file, new TextFile())]);
    this.#require(file, TextFile).text = text;
  }

  sync(file: string): void {
    const inode = this.#find(file);
    if (inode instanceof TextFile) inode.syncedText = inode.text;
    else this.#syncDirectory(this.#require(file, Directory));
  }

  rename(from: string, to: string): void {
    const [source, target] = [this.#find(from), this.#find(to)];
    if (source === undefined) throw systemError("ENOENT", from);
    if (target instanceof Directory && target.entries.size > 0) throw systemError("ENOTEMPTY", to);
    this.#applyLinks([this.#link(from, undefined), this.#link(to, source)]);
  }

  /** Also removes a directory, with all its files. */
  remove(file: string): void {
    if (!this.exists(file)) throw systemError("ENOENT", file);
    this.#applyLinks([this.#link(file, undefined)]);
  }

  makeDirectory(directory: string): void {
    this.#createIfMissing(directory, () => new Directory());
  }

  /** Returns the file at a path. If there is none, it creates one durably. */
  openOpaque<File extends OpaqueFile>(file: string, Kind: new () => File): File {
    this.#createIfMissing(file, () => new Kind());
    return this.#require(file, Kind);
  }

  /**
   * Unmounts a directory as if it were a separate volume, exposing an initially empty mount point. Returns a function
   * that mounts the volume again.
   */
  unmount(directory: string): () => void {
    const volume = this.#require(directory, Directory);
    const mount = (inode: Directory): void => {
      const link = this.#link(directory, inode);
      for (const entries of [link.directory.entries, link.directory.syncedEntries]) applyTo(entries, link);
    };
    volume.mountPoint ??= new Directory();
    mount(volume.mountPoint);
    return () => mount(volume);
  }

  /** A snapshot of the volume: everything written so far, synced or not. */
  copy(): VirtualFiles {
    const copy = new VirtualFiles();
    copyEntries(this.#root, copy.#root);
    return copy;
  }

  /** Simulates either a process crash or a power loss, at random. Returns true for a power loss. */
  crash(random: Prng): boolean {
    const isPowerLost = random.chance(0.5);
    if (isPowerLost) {
      const journal = this.#journal.splice(0);
      makeDurable(journal.slice(0, random.integer({ from: 0, to: journal.length })));
    }
    crashInode(this.#root, random, { isPowerLost });
    return isPowerLost;
  }

  #createIfMissing(file: string, create: () => Inode): void {
    if (this.exists(file)) return;
    this.makeDirectory(path.dirname(file));
    this.#applyLinks([this.#link(file, create())]);
    this.sync(path.dirname(file));
  }

  #link(file: string, inode: Inode | undefined): Link {
    return { directory: this.#require(path.dirname(file), Directory), name: path.basename(file), inode };
  }

  #applyLinks(links: readonly Link[]): void {
    for (const link of links) applyTo(link.directory.entries, link);
    this.#journal.push(links);
  }

  /** Persists a directory's changes. A rename between directories also persists the earlier changes of both. */
  #syncDirectory(synced: Directory): void {
    const directories = new Set([synced]);
    const due: (readonly Link[])[] = [];
    for (const links of this.#journal.toReversed()) {
      if (!links.some(({ directory }) => directories.has(directory))) continue;
      for (const { directory } of links) directories.add(directory);
      due.unshift(links);
    }
    makeDurable(due);
    this.#journal = this.#journal.filter((links) => !due.includes(links));
  }

  #find(file: string): Inode | undefined {
    const parent = path.dirname(file);
    if (parent === file) return this.#root;
    const directory = this.#find(parent);
    return directory instanceof Directory ? directory.entries.get(path.basename(file)) : undefined;
  }

  #require<Found extends Inode>(file: string, Kind: new () => Found): Found {
    const inode = this.#find(file);
    if (inode instanceof Kind) return inode;
    throw systemError(inode === undefined ? "ENOENT" : "EINVAL", file);
  }
}

function applyTo(entries: Map<string, Inode>, { name, inode }: Link): void {
  if (inode === undefined) entries.delete(name);
  else entries.set(name, inode);
}

function copyEntries(from: Directory, to: Directory): Directory {
  for (const [name, inode] of from.entries) {
    const copy = copyOf(inode);
    to.entries.set(name, copy);
    to.syncedEntries.set(name, copy);
  }
  return to;
}

function copyOf(inode: Inode): Inode {
  if (inode instanceof Directory) return copyEntries(inode, new Directory());
  if (!(inode instanceof TextFile)) return inode.copy();
  return Object.assign(new TextFile(), { text: inode.text, syncedText: inode.text });
}

function makeDurable(changes: readonly (readonly Link[])[]): void {
  for (const link of changes.flat()) applyTo(link.directory.syncedEntries, link);
}

function crashInode(inode: Inode, random: Prng, options: { readonly isPowerLost: boolean }): void {
  if (inode instanceof Directory) {
    if (options.isPowerLost) inode.entries = new Map(inode.syncedEntries);
    for (const child of inode.entries.values()) crashInode(child, random, options);
  } else if (!(inode instanceof TextFile)) {
    inode.crash(random, options);
  } else if (options.isPowerLost && inode.text !== inode.syncedText) {
    const torn = inode.text.slice(0, random.integer({ from: 0, to: inode.text.length }));
    inode.text = random.pick([inode.syncedText, torn, inode.text]);
    inode.syncedText = inode.text;
  }
}

function systemError(code: string, file: string): Error {
  return Object.assign(new Error(`${code}: ${file}`), { code, syscall: "open" });
}
