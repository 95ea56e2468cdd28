// The file of a lone member's note about its leases, and the clock of the machine's boot. See BootFile.
import { execFileSync } from "node:child_process";
import { closeSync, constants, existsSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { BootFile } from "../../db/member/index.ts";
import { inheritOwnerNow } from "../../platform/files/index.ts";
import type { DataLayout } from "../identity/index.ts";

const TIME_OFFSETS = "/proc/self/timens_offsets";

export function bootFileIn({ member }: DataLayout): BootFile {
  const file = path.join(member, "lease-times");
  return {
    boot: currentBoot(),
    bootMs: () => Number(process.hrtime.bigint()) / 1e6,
    // A shorter text leaves the end of a longer one behind it.
    read: () => (existsSync(file) ? readFileSync(file, "utf8").replace(/(?<=\n).*/s, "") : undefined),
    write(text) {
      try {
        overwrite(file, text);
      } catch {
        rmSync(file, { force: true }); // without a note, leases get their whole TTL
      }
    },
  };
}

/** In place, because ext4 flushes a file that is truncated or renamed over another. */
function overwrite(file: string, text: string): void {
  const descriptor = openSync(file, constants.O_WRONLY | constants.O_CREAT, 0o600);
  inheritOwnerNow(file);
  try {
    writeFileSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
}

/** Containers share the monotonic clock of their machine, unless their namespace of time shifts it. */
function currentBoot(): string | undefined {
  // Their hrtime begins with the process.
  if (process.versions["bun"] !== undefined || process.versions["deno"] !== undefined) return undefined;
  try {
    if (process.platform === "darwin")
      return execFileSync("/usr/sbin/sysctl", ["-n", "kern.bootsessionuuid"], { encoding: "utf8" }).trim() || undefined;
    const offsets = existsSync(TIME_OFFSETS) ? readFileSync(TIME_OFFSETS, "utf8") : "";
    return `${readFileSync("/proc/sys/kernel/random/boot_id", "utf8")} ${offsets}`.replaceAll(/\s+/g, " ");
  } catch {
    return undefined;
  }
}
