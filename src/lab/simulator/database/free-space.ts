// The free space that simulated disks report. It changes as if other programs shared the disk, but no write fails.
import type { Prng } from "../../../base/index.ts";

/** A disk reports each of `bytes` in turn for `everyMs` virtual ms, and then starts again. */
export interface FreeSpaceCycle {
  readonly everyMs: number;
  readonly bytes: readonly number[];
}

const MIB = 1024 * 1024;
/** Amounts between the levels of disk-reserve.ts. The third permits only a few deletions per measurement. */
const LOW_BYTES = [0, 20_000, MIB + 100_000, 10 * MIB, 30 * MIB];

/** Every cycle includes ample space, so that work which waits for space can finish. */
export function randomFreeSpace(prng: Prng): FreeSpaceCycle {
  const low = Array.from({ length: 3 }, () => prng.pick(LOW_BYTES));
  return { everyMs: prng.pick([200, 1500]), bytes: prng.shuffle([...low, 100 * MIB, 1000 * MIB]) };
}

/** Returns the free bytes at a virtual time. `offset` shifts the cycle by that many steps, so that disks differ. */
export function freeBytesAt({ everyMs, bytes }: FreeSpaceCycle, nowMs: number, offset: number): number {
  return bytes[(Math.floor(nowMs / everyMs) + offset) % bytes.length] ?? Number.POSITIVE_INFINITY;
}
