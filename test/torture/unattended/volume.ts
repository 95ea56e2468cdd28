// A tmpfs mount that simulates a disk, which tests can fill and unmount.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, statfsSync } from "node:fs";

const DEFAULT_BYTES = 2 * 1024 ** 3;

export class Volume implements Disposable {
  readonly directory: string;
  readonly #bytes: number;

  /** Creates the mount point `directory`. */
  constructor(directory: string, bytes = DEFAULT_BYTES) {
    this.#bytes = bytes;
    this.directory = directory;
    mkdirSync(directory, { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "-o", `size=${bytes}`, "tmpfs", directory]);
  }

  get usedBytes(): number {
    const { blocks, bfree, bsize } = statfsSync(this.directory);
    return (blocks - bfree) * bsize;
  }

  /**
   * Makes the volume full by shrinking it to its used size. Call this repeatedly: the remount fails if the files grow
   * in the meantime, and the member may free space afterwards.
   */
  fill(): void {
    spawnSync("mount", ["-o", `remount,size=${this.usedBytes}`, this.directory]);
  }

  free(): void {
    execFileSync("mount", ["-o", `remount,size=${this.#bytes}`, this.directory]);
  }

  /** Leaves an empty mount point until `mount` is called. The files are preserved. */
  unmount(): void {
    mkdirSync(this.#parked, { recursive: true });
    execFileSync("mount", ["--no-mtab", "--move", this.directory, this.#parked]);
  }

  mount(): void {
    execFileSync("mount", ["--no-mtab", "--move", this.#parked, this.directory]);
  }

  /** Deletes the volume. Tries both locations, because a failed event may have left it unmounted. */
  [Symbol.dispose](): void {
    for (const directory of [this.directory, this.#parked]) spawnSync("umount", ["--lazy", directory]);
  }

  get #parked(): string {
    return `${this.directory}.unmounted`;
  }
}
