// A disk in memory, with a real mount.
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

  /** Shrinks it to its files. Repeat it: it fails if they grow meanwhile, and the member may delete some. */
  fill(): void {
    spawnSync("mount", ["-o", `remount,size=${this.usedBytes}`, this.directory]);
  }

  free(): void {
    execFileSync("mount", ["-o", `remount,size=${this.#bytes}`, this.directory]);
  }

  /** Leaves the bare mount point, until `mount`. The files are kept. */
  unmount(): void {
    mkdirSync(this.#parked, { recursive: true });
    execFileSync("mount", ["--no-mtab", "--move", this.directory, this.#parked]);
  }

  mount(): void {
    execFileSync("mount", ["--no-mtab", "--move", this.#parked, this.directory]);
  }

  /** Deletes the files. After an event that has failed, it may be unmounted. */
  [Symbol.dispose](): void {
    for (const directory of [this.directory, this.#parked]) spawnSync("umount", ["--lazy", directory]);
  }

  get #parked(): string {
    return `${this.directory}.unmounted`;
  }
}
