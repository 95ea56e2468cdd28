// A value built from files, and rebuilt when they change. The files are polled every few seconds: watching them fails
// for links that are replaced, as those of a Kubernetes secret, and on network file systems.
import { asError } from "../../base/index.ts";
import { readCredentialFile } from "../../platform/input/index.ts";
import type { Logger } from "../log/log.ts";
import type { FileContents } from "./tls-context.ts";

const POLL_MS = 5000;

export interface ReloadableOptions<T> {
  readonly files: readonly string[];
  /** See SecuritySettings.inMemory. */
  readonly inMemory?: FileContents | undefined;
  /** Throws a one-line error if the contents can't be used. */
  readonly make: (contents: FileContents) => T;
  readonly changed?: (value: T) => void;
  readonly log: Logger;
  readonly pollMs?: number;
}

/** The file contents, or the error if a file can't be read. */
type ReadResult = FileContents | Error;

export class Reloadable<T> {
  readonly #options: ReloadableOptions<T>;
  /** The contents that were last used, or last found to be unusable. */
  #lastApplied: ReadResult;
  /** The contents that the last poll found. */
  #lastPolled: ReadResult | undefined;
  #value: T;
  #isPolling = false;
  readonly #timer: NodeJS.Timeout | undefined;

  private constructor(options: ReloadableOptions<T>, value: T, used: FileContents) {
    this.#options = options;
    this.#value = value;
    this.#lastApplied = used;
    if (this.hasFiles) this.#timer = setInterval(() => void this.#poll(), options.pollMs ?? POLL_MS).unref();
  }

  /** Throws a one-line error if a file can't be read or used. */
  static async open<T>(options: ReloadableOptions<T>): Promise<Reloadable<T>> {
    const contents = await readFiles(options);
    return new Reloadable(options, options.make(contents), contents);
  }

  get value(): T {
    return this.#value;
  }

  get hasFiles(): boolean {
    return this.#options.files.length > 0;
  }

  /**
   * Reads the files, and uses them at once if they have changed. If one can't be used, the value stays as it is, and
   * the log says why.
   */
  async reload(): Promise<void> {
    const contents = await readFiles(this.#options).catch(asError);
    if (!isSame(contents, this.#lastApplied)) this.#apply(contents);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** A change applies once two polls agree, because a certificate and its key are not written at the same moment. */
  async #poll(): Promise<void> {
    if (this.#isPolling) return; // the previous poll is still waiting for the disk
    this.#isPolling = true;
    const found = await readFiles(this.#options).catch(asError);
    if (!isSame(found, this.#lastApplied) && this.#lastPolled !== undefined && isSame(found, this.#lastPolled))
      this.#apply(found);
    this.#lastPolled = found;
    this.#isPolling = false;
  }

  #apply(contents: ReadResult): void {
    const { files, make, changed, log } = this.#options;
    this.#lastApplied = contents;
    try {
      if (contents instanceof Error) throw contents;
      this.#value = make(contents);
    } catch (error) {
      log.error({ error: asError(error).message }, "cannot use the changed files; the previous contents remain in use");
      return;
    }
    log.info({ files }, "reloaded changed files");
    changed?.(this.#value);
  }
}

async function readFiles<T>({ files, inMemory }: ReloadableOptions<T>): Promise<FileContents> {
  const contents = new Map<string, Buffer>();
  // One at a time, so that the error always names the same file if several are missing.
  for (const file of new Set(files)) contents.set(file, inMemory?.get(file) ?? (await readCredentialFile(file)));
  return contents;
}

function isSame(one: ReadResult, other: ReadResult): boolean {
  if (one instanceof Error || other instanceof Error)
    return one instanceof Error && other instanceof Error && one.message === other.message;
  return [...one].every(([file, bytes]) => other.get(file)?.equals(bytes));
}
