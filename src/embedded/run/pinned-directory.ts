// A directory whose deletion or replacement can be noticed. It stays open, so that no new one gets its inode's number.
import { type BigIntStats, closeSync, fstatSync, openSync } from "node:fs";
import { stat } from "node:fs/promises";
import { isSystemError } from "../../base/index.ts";

export class PinnedDirectory {
  readonly path: string;
  readonly #descriptor: number;
  readonly #pinned: BigIntStats;

  /** Throws system errors. */
  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(path, "r");
    this.#pinned = fstatSync(this.#descriptor, { bigint: true });
  }

  /** Whether its path certainly no longer leads to it. */
  async isGone(): Promise<boolean> {
    try {
      const { dev, ino } = await stat(this.path, { bigint: true });
      return dev !== this.#pinned.dev || ino !== this.#pinned.ino;
    } catch (error) {
      return isSystemError(error) && (error.code === "ENOENT" || error.code === "ENOTDIR");
    }
  }

  /** Call it once. */
  close(): void {
    closeSync(this.#descriptor);
  }
}
