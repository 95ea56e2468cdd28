// Lets a read-only member wait until its disks have free space again.

import { fsync } from "node:fs";
import { open, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { type Clock, isSystemError } from "../../base/index.ts";
import { freeBytes } from "../../db/adapters/index.ts";
import { sleep } from "../../db/member/index.ts";
import { RESERVE_MIB } from "../../db/mvcc/index.ts";

const MIB = 1024 * 1024;
const POLL_MS = 1000;
const PROBE_MS = 5000;

/** Resolves with true when every directory has RESERVE_MIB free, and with false when `signal` aborts. */
export async function awaitFreeSpace(
  directories: readonly string[],
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  // The reported free space doesn't reflect a user quota or `ulimit -f`, which only a test write can detect. That is a
  // last resort, because on a shared disk it takes space from members that have just resumed.
  const isLimitHidden = directories.every(reportsFreeSpace);
  for (;;) {
    await sleep(clock, isLimitHidden ? PROBE_MS : POLL_MS, signal);
    if (signal.aborted) return false;
    if (directories.every(reportsFreeSpace) && (!isLimitHidden || (await acceptWrites(directories))))
      return !signal.aborted;
  }
}

function reportsFreeSpace(directory: string): boolean {
  try {
    return freeBytes(directory) >= RESERVE_MIB * MIB;
  } catch (error) {
    if (isSystemError(error)) return false;
    throw error;
  }
}

async function acceptWrites(directories: readonly string[]): Promise<boolean> {
  try {
    for (const directory of directories) await writeProbe(path.join(directory, "room.probe"));
    return true;
  } catch (error) {
    if (isSystemError(error)) return false;
    throw error;
  }
}

/** Writes a test file. The file is unlinked before it is filled, so that a crash leaves no large file behind. */
async function writeProbe(file: string): Promise<void> {
  await using probe = await open(file, "w", 0o600);
  await rm(file);
  await writeFile(probe, new Array<Uint8Array>(RESERVE_MIB).fill(new Uint8Array(MIB)));
  await promisify(fsync)(probe.fd); // Yarn's file handles have no `sync`
}
