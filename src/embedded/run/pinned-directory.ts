// A directory whose deletion or replacement can be noticed. It stays open, so that no new one gets its inode's number.
import { type BigIntStats, closeSync, fstatSync, openSync, statSync } from "node:fs";
import { assert, isSystemError } from "../../base/index.ts";

export class PinnedDirectory {
  readonly path: string;
  readonly #descriptor: number;
  readonly #pinned: BigIntStats;
  #isOpen = true;

  /** Throws system errors. */
  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(path, "r");
    this.#pinned = fstatSync(this.#descriptor, { bigint: true });
  }

  /** Whether its path certainly no longer leads to it. The kernel caches an open directory, so no disk is read. */
  isGone(): boolean {
    assert(this.#isOpen, "only an open directory keeps its inode's number");
    try {
      const { dev, ino } = statSync(this.path, { bigint: true });
      return dev !== this.#pinned.dev || ino !== this.#pinned.ino;
    } catch (error) {
      return isSystemError(error) && (error.code === "ENOENT" || error.code === "ENOTDIR");
    }
  }

  close(): void {
    assert(this.#isOpen, "a descriptor is closed once: its number may be another file's by now");
    this.#isOpen = false;
    closeSync(this.#descriptor);
  }
}
