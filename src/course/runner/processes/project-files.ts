// Records the files of a replica's project, so that results are reused only for the replica that produced them.
//
// A command can load any file of its project, and runs can write to the project too. A file that changes during a run
// therefore counts as the run's output, unless it is source code, which its author may have edited in the meantime.
import { type Dirent, readdirSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import { digestOf } from "../../../lab/shards/index.ts";
import { filesOfReplica } from "./replica-command.ts";
import { isRunDirectory } from "./run-directory.ts";

/** The digest of each file, by its path relative to the working directory. */
export type FileDigests = Readonly<Record<string, string>>;

/** The project could be the user's entire home directory. Larger files are identified by their size. */
export const PROJECT_FILES_MAX = 10_000;
const FILE_BYTES_MAX = 16 * 1024 * 1024;

/** Hidden files, dependencies, build caches, logs, and reports that are being written. */
const IGNORED_NAME =
  /^(?:\..*|node_modules|venv|target|__pycache__|nohup\.out|output\.txt|.*\.(?:log|part|jsonl\.gz))$/;
/** A Makefile in a subdirectory is often generated, as by CMake. */
export const SOURCE_NAME =
  /^Makefile$|\.(?:py|[cm]?[jt]s|go|rs|java|kt|scala|c|cc|cpp|h|hpp|cs|rb|exs?|erl|hs|ml|rkt|lua|pl|sh)$/;
/** The beginning of a report or trace in any of Keelson's formats. */
const REPORT_HEAD = /"format": ?"keelson-|"stdout_visibility":|<testsuites /;
const REPORT_HEAD_BYTES = 1024;

/** The files in the working directory, and in the directories of the files that a replica's command names. */
export class ProjectFiles {
  /** Whether the project has more than PROJECT_FILES_MAX files, of which the most deeply nested are ignored. */
  isIncomplete = false;
  readonly #roots: readonly string[];
  readonly #outDirectory: string;
  readonly #filesMax: number;
  /** The size and modification time of each file when it was last listed. */
  #stamps: ReadonlyMap<string, string>;
  readonly #digests = new Map<string, string>();

  constructor(options: { readonly command: string; readonly outDirectory: string; readonly filesMax?: number }) {
    const { command, outDirectory, filesMax = PROJECT_FILES_MAX } = options;
    this.#filesMax = filesMax;
    const programDirectories = (process.env["PATH"] ?? "").split(path.delimiter);
    const named = filesOfReplica(command).map((file) => path.dirname(path.resolve(file)));
    this.#roots = [process.cwd(), ...named.filter((directory) => !programDirectories.includes(directory))];
    this.#outDirectory = path.resolve(outDirectory);
    this.#stamps = this.#list();
    for (const file of this.#stamps.keys()) this.#add(file);
  }

  get digests(): FileDigests {
    return Object.fromEntries(this.#digests);
  }

  /**
   * Continues an earlier record, unless the project has changed since. In that case, returns the first file that was
   * changed or deleted, or a source file that was added.
   */
  resume(earlier: FileDigests): string | undefined {
    const recorded = new Map(Object.entries(earlier));
    // Any new or deleted file moves the limit, so an incomplete listing proves neither a deletion nor an addition.
    for (const file of recorded.keys()) if (!this.#stamps.has(file)) this.#add(file);
    const sources = this.isIncomplete ? [] : this.#digests.keys().filter((file) => SOURCE_NAME.test(file));
    const changed = [...recorded.keys(), ...sources].find((file) => recorded.get(file) !== this.#digests.get(file));
    for (const file of this.#digests.keys()) if (!recorded.has(file)) this.#digests.delete(file);
    return changed;
  }

  /** Call this after each run. Forgets the files that the run has written, and records sources that it has generated. */
  runEnded(): void {
    const before = this.#stamps;
    this.#stamps = this.#list();
    for (const file of new Set([...before.keys(), ...this.#stamps.keys()])) {
      if (before.get(file) === this.#stamps.get(file)) continue;
      if (!SOURCE_NAME.test(file)) this.#digests.delete(file);
      else if (!this.#digests.has(file)) this.#add(file);
    }
  }

  #add(file: string): void {
    const content = unlessUnreadable(() => {
      const { size } = statSync(file);
      return size > FILE_BYTES_MAX ? Buffer.from(String(size)) : readFileSync(file);
    });
    if (content === undefined) return;
    // An empty file may be about to receive a report, or the output of this command.
    const isOutput = content.length === 0 || REPORT_HEAD.test(content.toString("latin1", 0, REPORT_HEAD_BYTES));
    if (SOURCE_NAME.test(file) || !isOutput) this.#digests.set(file, digestOf([content]));
  }

  /** Lists the files breadth first. Follows links to files, but not to directories. */
  #list(): ReadonlyMap<string, string> {
    const stamps = new Map<string, string>();
    const directories = new Set(this.#roots);
    for (const directory of directories) {
      const entries: Dirent[] = unlessUnreadable(() => readdirSync(directory, { withFileTypes: true })) ?? [];
      for (const entry of entries.filter(({ name }) => !IGNORED_NAME.test(name))) {
        const file = path.join(directory, entry.name);
        if (entry.isDirectory() && file !== this.#outDirectory && !isRunDirectory(file)) directories.add(file);
        const stats = unlessUnreadable(() => statSync(file));
        if (stats?.isFile() !== true) continue;
        this.isIncomplete = stamps.size === this.#filesMax;
        if (this.isIncomplete) return stamps;
        stamps.set(path.relative(".", file), `${stats.size}/${stats.mtimeMs}`);
      }
    }
    return stamps;
  }
}

/** A replica can't read such a file either, or another machine's run has just deleted it. */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
