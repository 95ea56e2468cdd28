// A small ext4 volume that can fill up, fail and lose power. It is a loop mount of an image in memory. The mounts exist
// only in a private mount namespace, so they disappear even if the test crashes.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, rmSync, statfsSync } from "node:fs";
import path from "node:path";
import { NEEDS_LOOP_DEVICES } from "../../scripts/test-runner/skips.ts";
import { RunningProgram } from "./run-program.ts";
import { temporaryDirectory } from "./temporary-directory.ts";

export const MIB = 1024 * 1024;

/** The options keep ext4 from writing data early that the application has not synced. */
const MOUNT = "mount -o loop,commit=600,noauto_da_alloc device/image volume";

const canMount = existsSync("/dev/loop-control") && spawnSync("unshare", ["--mount", "true"]).status === 0;
/** The `skip` option of a test that uses a volume. */
export const withoutVolumes = !canMount && NEEDS_LOOP_DEVICES;

export class PrivateVolume implements AsyncDisposable {
  readonly #root = temporaryDirectory();
  /** Keeps the namespace alive until its standard input closes. */
  readonly #holder = new RunningProgram("unshare", ["--mount", "sh", "-c", "echo ready; exec cat"]);
  /** The command prefix for a program that uses the volume. */
  readonly prefix = ["nsenter", `--target=${this.#holder.pid}`, "--mount"] as const;
  /** The mount point, for programs that run with `prefix`. */
  readonly directory = path.join(this.#root, "volume");

  /** Creates a volume with about `mib` MiB of free space, of which `reservedPercent` is only for root. */
  static async create(mib: number, { reservedPercent = 0 } = {}): Promise<PrivateVolume> {
    const volume = new PrivateVolume();
    await volume.#holder.prints("ready");
    volume.#run(`
      mkdir device volume
      mount -t tmpfs tmpfs device
      truncate -s ${mib + 7}M device/image # the journal and the metadata take 7 MiB
      mkfs.ext4 -q -b 4096 -m ${reservedPercent} -N 512 -J size=4 -E lazy_itable_init=0 device/image
      ${MOUNT}`);
    return volume;
  }

  /** Translates a path on the volume into a path that this process can use. */
  hostPath(file: string): string {
    return `/proc/${this.#holder.pid}/root${file}`;
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.hostPath(this.directory));
    return bavail * bsize;
  }

  /** Creates a file that takes all free space except for `leftBytes`. */
  fill(leftBytes: number): void {
    const allocate = `fallocate -l ${this.freeBytes - leftBytes} volume/filler`;
    // The file's metadata also needs blocks, so the last blocks cannot be allocated in one step.
    // Append single blocks, because a larger write can fail as a whole.
    const append = "dd if=/dev/zero bs=4096 2>&1 >>volume/filler";
    const exhaust = `${allocate} 2>&1 || ${append} || [ $(stat -f -c %a volume) = 0 ]`;
    this.#run(leftBytes === 0 ? exhaust : allocate);
  }

  /** Undoes `fill`. */
  free(): void {
    rmSync(this.hostPath(path.join(this.directory, "filler")), { force: true });
  }

  /** Discards all writes that have not reached the device. Kill the programs that use the volume first. */
  losePower(): void {
    // Unmounting flushes the page cache, so keep an earlier copy. The comparison detects writeback during the copy.
    this.#run(`
      until cmp -s device/image device/copy; do cp device/image device/copy; done
      umount volume
      mv device/copy device/image
      ${MOUNT}`);
  }

  /**
   * Makes the device fail writes to unused blocks until the result is disposed, like an exhausted thin-provisioned
   * disk. A file can still grow in the page cache, but its sync fails, and Linux then marks the unwritten pages as
   * clean.
   */
  failNewBlocks(): Disposable {
    this.#run(`
      sync -f volume
      fallocate -l $(stat -c %s device/image) device/image
      fstrim volume
      mount -o remount,size=$(du -k device/image | cut -f1)k device`);
    // Linux reports a write error that nobody has seen to the next sync, even in another process. Collect those errors,
    // so that they do not outlast the failure.
    const collectErrors = "find volume -type f -exec sync {} + 2>/dev/null || true";
    return { [Symbol.dispose]: () => this.#run(`${collectErrors}\nmount -o remount,size=50% device`) };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#holder[Symbol.asyncDispose]();
  }

  #run(script: string): void {
    const [program, ...words] = this.prefix;
    execFileSync(program, [...words, "sh", "-ec", `cd "$1"; PATH=$PATH:/usr/sbin\n${script}`, "sh", this.#root]);
  }
}
