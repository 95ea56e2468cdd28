// Implements BootFile: a file in which a single-member cluster saves its lease times, and a clock that counts from the
// machine's boot.
import { execFileSync } from "node:child_process";
import { closeSync, constants, existsSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { BootFile } from "../../db/member/index.ts";
import { inheritOwnerSync } from "../../platform/files/index.ts";
import type { DataLayout } from "../identity/index.ts";

const TIME_OFFSETS = "/proc/self/timens_offsets";

export function createBootFile({ member }: DataLayout): BootFile {
  const file = path.join(member, "lease-times");
  return {
    boot: currentBoot(),
    bootMs: () => Number(process.hrtime.bigint()) / 1e6,
    // Read only the first line, because an in-place overwrite may leave the tail of longer content behind.
    read: () => (existsSync(file) ? readFileSync(file, "utf8").replace(/(?<=\n).*/s, "") : undefined),
    write(text) {
      try {
        overwrite(file, text);
      } catch {
        rmSync(file, { force: true }); // without the file, leases restart with their full TTL
      }
    },
  };
}

/** Overwrites in place, because ext4 flushes a file that is truncated or renamed over another. */
function overwrite(file: string, text: string): void {
  const descriptor = openSync(file, constants.O_WRONLY | constants.O_CREAT, 0o600);
  inheritOwnerSync(file);
  try {
    writeFileSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Identifies the current boot, or returns undefined if that is impossible. The result includes the time namespace
 * offsets, which can shift a container's monotonic clock.
 */
function currentBoot(): string | undefined {
  // In Bun and Deno, hrtime counts from process start instead of from boot.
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
