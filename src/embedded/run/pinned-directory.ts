// Detects whether a directory has been deleted, moved or replaced, by comparing inode numbers. The directory is kept
// open (pinned), so that the file system cannot reuse its inode number for a new directory.
import { type BigIntStats, closeSync, fstatSync, openSync, statSync } from "node:fs";
import { assert, isSystemError } from "../../base/index.ts";

export class PinnedDirectory {
  readonly path: string;
  readonly #descriptor: number;
  readonly #pinned: BigIntStats;
  #isOpen = true;

  /** Opens the directory. Throws a system error if that fails. */
  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(path, "r");
    this.#pinned = fstatSync(this.#descriptor, { bigint: true });
  }

  /**
   * Whether the path no longer refers to the pinned directory. Returns false if an error leaves that uncertain. The
   * check doesn't read the disk, because the kernel caches an open directory.
   */
  isGone(): boolean {
    assert(this.#isOpen, "the directory is open, so its inode number cannot be reused");
    try {
      const { dev, ino } = statSync(this.path, { bigint: true });
      return dev !== this.#pinned.dev || ino !== this.#pinned.ino;
    } catch (error) {
      return isSystemError(error) && (error.code === "ENOENT" || error.code === "ENOTDIR");
    }
  }

  close(): void {
    assert(this.#isOpen, "a file descriptor is closed only once, because its number may be reused");
    this.#isOpen = false;
    closeSync(this.#descriptor);
  }
}
