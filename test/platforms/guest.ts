// A Debian machine under QEMU's software emulation. Each part boots a fresh copy of the disk from build-guest.sh, and
// finds the content of its directory `files` in /mnt. The guest's network ends in the part's network namespace.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { messageOf } from "../../src/base/index.ts";
import { RunningProgram } from "../support/run-program.ts";
import { DEADLINE_MS, shell, step, until } from "./part.ts";

/** build-guest.sh configures these two addresses and the port. */
export const GUEST_ADDRESS = "10.0.0.1";
export const HOST_ADDRESS = "10.0.0.2";
const SHELL_PORT = 1000;

export const GUEST_PROGRAMS = ["qemu-system-x86_64", "faketime", "debootstrap", "mke2fs", "ip"];

/**
 * The guest's clocks run at a quarter of the real speed, because libfaketime slows those of QEMU. The guest therefore
 * seems four times as fast to its programs, whose probes and timeouts can keep their defaults even on a slow host.
 */
const SLOW_CLOCK = { LD_PRELOAD: "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1", FAKETIME: "+0 x0.25" };

const CACHE = "/var/cache/keelson-platforms";
const RECIPE = path.join(import.meta.dirname, "build-guest.sh");
const RECIPE_DIGEST = createHash("sha256").update(readFileSync(RECIPE)).digest("hex").slice(0, 16);
/** The output directory of build-guest.sh. */
export const GUEST_BUILD = path.join(CACHE, "guest", RECIPE_DIGEST);

/** Builds the guest unless it is cached, and creates the directory `files`. */
export async function prepareGuest(): Promise<void> {
  for (const directory of [CACHE, "files"]) mkdirSync(directory, { recursive: true });
  await shell(`flock ${CACHE}/lock "$RECIPE" ${GUEST_BUILD}`, { env: { RECIPE } });
}

interface GuestOptions {
  /** A script for the guest, whose output is printed if the test fails. */
  readonly diagnostics: string;
  /** The names of additional disks. */
  readonly volumes?: readonly string[];
}

/** Boots a guest, runs `test`, and stops the guest. */
export async function withGuest(
  { diagnostics, volumes = [] }: GuestOptions,
  test: (guest: Guest) => Promise<void>,
): Promise<void> {
  await shell(`
    cp --sparse=always ${GUEST_BUILD}/disk root.disk
    mke2fs -q -t ext4 -O ^has_journal -d files files.disk 2G
    ip tuntap add tap0 mode tap
    ip address add ${HOST_ADDRESS}/24 dev tap0
    ip link set tap0 up`);
  await using guest = new Guest(["root", "files", ...volumes]);
  await step("the guest boots", () => guest.boot());
  try {
    await test(guest);
  } catch (error) {
    console.error(await guest.run(`exec 2>&1; ${diagnostics}`).catch(messageOf));
    throw error;
  }
}

export class Guest implements AsyncDisposable {
  readonly #disks: readonly string[];
  #emulator: RunningProgram | undefined;

  /** The file NAME.disk appears in the guest as /dev/disk/by-id/virtio-NAME. The first disk is the root. */
  constructor(disks: readonly string[]) {
    this.#disks = disks;
  }

  /** Resolves when systemd has started all enabled units. */
  async boot(): Promise<void> {
    const words = [
      ...["-accel", "tcg,thread=multi", "-cpu", "max,la57=off", "-smp", "2", "-m", "6G"],
      ...["-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot"],
      ...["-kernel", `${GUEST_BUILD}/kernel`, "-initrd", `${GUEST_BUILD}/initrd`],
      ...["-append", "root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off net.ifnames=0"],
      ...["-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,romfile="],
      ...this.#disks.flatMap((name) => [
        ...["-drive", `id=${name},file=${name}.disk,format=raw,if=none,discard=unmap,detect-zeroes=unmap`],
        ...["-device", `virtio-blk-pci,drive=${name},serial=${name}`],
      ]),
    ];
    const emulator = new RunningProgram("qemu-system-x86_64", words, { env: SLOW_CLOCK });
    this.#emulator = emulator;
    await until("the guest's shell responds", () => emulator.hasEnded || this.run("true").then(() => true));
    assert.ok(!emulator.hasEnded, `QEMU exited:\n${emulator.output}`);
    await this.run("systemctl is-system-running --wait || { systemctl --failed; false; }");
  }

  /** Stops the guest at once. It loses its page cache, but not what it has sent to its disks. */
  async cutPower(): Promise<void> {
    await this.#emulator?.stop("SIGKILL");
  }

  /** Runs a bash script as root in /mnt, and returns its trimmed output. Rejects if any of its commands fails. */
  async run(script: string): Promise<string> {
    const socket = connect({ host: GUEST_ADDRESS, port: SHELL_PORT, signal: AbortSignal.timeout(DEADLINE_MS) });
    // A zero byte and the standard error follow the output, and then another zero byte and the exit status.
    const command = `bash -e -o pipefail -c '${script.replaceAll("'", "'\\''")}' </dev/null 2>/run/stderr.$$`;
    socket.write(`cd /mnt; ${command}; status=$?; printf '\\0%s\\0%s' "$(</run/stderr.$$)" $status; exit\n`);
    const [stdout = "", stderr = "", status] = (await text(socket).catch(messageOf)).split("\0");
    assert.ok(status === "0", `${script.trim()}\nfailed in the guest with status ${status}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cutPower();
  }
}
