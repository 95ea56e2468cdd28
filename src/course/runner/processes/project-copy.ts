// Copies the user's project to a run's directory, for commands that look for files in their working directory.
//
// Symlinks would be enough for reading, but a replica that writes `data/log.json` would modify the project and affect
// every other run. Files are therefore copied, except for dependencies, hidden files and large entries, which are
// linked. After the run, the copy is removed, but files that replicas created or modified are kept.
import { constants, type Dirent, existsSync } from "node:fs";
import { copyFile, lstat, mkdir, readdir, realpath, rmdir, symlink, unlink, utimes } from "node:fs/promises";
import path from "node:path";
import type { CourseAddress } from "../../protocol.ts";
import { isRunDirectory, isRunnersFile } from "./run-directory.ts";

/**
 * Dependencies, build caches and hidden files are linked: they are large or private, and should hold no replica data.
 */
const LINKED_NAMES = /^(?:node_modules|venv|target|\..*)$/;
const EXCLUDED_NAMES = /^(?:\.git|__pycache__)$/;

/** The size limit for copying one top-level entry. The "project" could be the user's entire home directory. */
const ENTRY_MAX: Size = { files: 1000, bytes: 64 * 1024 * 1024 };
/** The size limit for the whole copy. */
const TOTAL_MAX: Size = { files: 5000, bytes: 256 * 1024 * 1024 };

interface Size {
  files: number;
  bytes: number;
}

/** A directory, file or symlink to create. `name` is relative to the project. */
interface Item {
  readonly name: string;
  readonly kind: "folder" | "file" | "link";
}

interface ProjectCopyOptions {
  readonly project: string;
  readonly directory: string;
  /** The directory of all runs, which is not copied. Default: the parent of `directory`. */
  readonly outDirectory?: string | undefined;
  readonly replicas: readonly CourseAddress[];
}

/** The copy in one run's directory. */
export class ProjectCopy {
  readonly #project: string;
  readonly #directory: string;
  readonly #outDirectory: string;
  readonly #replicas: readonly CourseAddress[];
  /** The created items, parents first. `stamp` is used to detect later changes to a file. */
  readonly #createdItems: (Item & { readonly stamp?: string })[] = [];

  constructor({ project, directory, outDirectory = path.dirname(directory), replicas }: ProjectCopyOptions) {
    this.#outDirectory = outDirectory;
    this.#project = project;
    this.#directory = directory;
    this.#replicas = replicas;
  }

  /** Creates the copy without overwriting existing files. Rejects with a file system error if writing fails. */
  async make(): Promise<void> {
    const out = await realpath(this.#outDirectory);
    const total = { ...TOTAL_MAX };
    for (const entry of await readdir(this.#project, { withFileTypes: true })) {
      // The file `run` is the simulator. In the copy it would make `make run` say that its target is up to date.
      if (isRunnersFile(entry.name) || (entry.name === "run" && !entry.isDirectory())) continue;
      const allowed = { files: Math.min(ENTRY_MAX.files, total.files), bytes: Math.min(ENTRY_MAX.bytes, total.bytes) };
      const left = { ...allowed };
      const items = await this.#plan(entry, { left, out }).catch(() => undefined);
      total.files -= allowed.files - Math.max(0, left.files);
      if (items !== undefined) total.bytes -= allowed.bytes - left.bytes;
      for (const item of items ?? [{ name: entry.name, kind: "link" }]) await this.#create(item);
    }
  }

  /** Removes the copied files that the replicas have not modified. Never rejects. */
  async remove(): Promise<void> {
    for (const { name, kind, stamp } of this.#createdItems.splice(0).reverse()) {
      const file = path.join(this.#directory, name);
      try {
        if (kind === "folder") await rmdir(file);
        else if ((await fileFingerprint(file)) === stamp) await unlink(file);
      } catch {
        // A replica has deleted the item, or has added files to the directory.
      }
    }
  }

  /**
   * Lists the items to create for one entry, and deducts their size from the budget `left`. Returns undefined if they
   * exceed the budget. Rejects if any part is unreadable.
   */
  async #plan(entry: Dirent, context: { readonly left: Size; readonly out: string }): Promise<Item[] | undefined> {
    const { left, out } = context;
    const file = path.join(entry.parentPath, entry.name);
    const name = path.relative(this.#project, file);
    if (EXCLUDED_NAMES.test(entry.name) || file === out || this.#containsReplicaId(entry.name)) return [];
    if (LINKED_NAMES.test(entry.name) || !(entry.isFile() || entry.isDirectory())) return [{ name, kind: "link" }];
    if (--left.files < 0) return undefined;
    if (entry.isFile()) {
      left.bytes -= (await lstat(file)).size;
      return left.bytes < 0 ? undefined : [{ name, kind: "file" }];
    }
    if (isRunDirectory(file)) return [];
    const items: Item[] = [{ name, kind: "folder" }];
    for (const child of await readdir(file, { withFileTypes: true })) {
      const more = await this.#plan(child, context);
      if (more === undefined) return undefined;
      items.push(...more);
    }
    return items;
  }

  /**
   * Whether a name contains a replica ID. Files such as `0001` or `state-0001.json` are left over from an earlier run;
   * the course's simulator also deletes the former.
   */
  #containsReplicaId(name: string): boolean {
    return name.split(/[^0-9A-F]/).some((word) => this.#replicas.includes(word));
  }

  async #create({ name, kind }: Item): Promise<void> {
    const [source, copy] = [path.join(this.#project, name), path.join(this.#directory, name)];
    if (existsSync(copy)) return;
    if (kind === "folder") {
      await mkdir(copy);
      this.#createdItems.push({ name, kind });
      return;
    }
    if (kind === "link" || !(await copyWithTimes(source, copy))) await symlink(source, copy);
    this.#createdItems.push({ name, kind, stamp: await fileFingerprint(copy) });
  }
}

/**
 * Copies a file and preserves its timestamps, which make and cargo use to decide what to rebuild. Returns false if the
 * source is unreadable or missing.
 */
async function copyWithTimes(source: string, copy: string): Promise<boolean> {
  try {
    const { atimeMs, mtimeMs } = await lstat(source);
    await copyFile(source, copy, constants.COPYFILE_FICLONE);
    await utimes(copy, atimeMs / 1000, mtimeMs / 1000);
    return true;
  } catch (error) {
    if (error instanceof Error && "code" in error && (error.code === "EACCES" || error.code === "ENOENT")) return false;
    throw error;
  }
}

/** Returns a fingerprint that changes when the file is modified or replaced. */
async function fileFingerprint(file: string): Promise<string> {
  const { ino, size, mtimeMs } = await lstat(file);
  return `${ino}/${size}/${mtimeMs}`;
}
