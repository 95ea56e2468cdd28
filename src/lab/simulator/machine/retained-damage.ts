// Injects permanent damage into a WAL segment that is kept only for a follower. No member may fail because of it.
import type { Prng } from "../../../base/index.ts";
import { Wal, type WalOptions } from "../../../db/wal/index.ts";
import { type CrashDisk, DISK_SECTOR_BYTES } from "./crash-disk.ts";

/**
 * Flips a bit in a segment that a startup would not need even after a power failure, or overwrites one of its sectors.
 * Returns false if there is no such segment.
 */
export function damageRetainedSegment(disk: CrashDisk, options: WalOptions, prng: Prng): boolean {
  const durable = disk.crashed("nothing", prng);
  const { skippedSegments } = Wal.open(durable, options);
  const segments = durable.list().filter((name) => name.endsWith(".wal"));
  const retained = segments.slice(0, skippedSegments).filter((name) => disk.list().includes(name));
  if (retained.length === 0) return false;
  const name = prng.pick(retained);
  const bytes = disk.read(name) ?? new Uint8Array(0);
  const at = prng.integer({
    from: 0,
    to: Math.max(
      0,
      bytes.findLastIndex((byte) => byte !== 0),
    ),
  });
  if (prng.chance(0.3)) bytes[at] = (bytes[at] ?? 0) ^ 1;
  else bytes.fill(0xa5, at, at + DISK_SECTOR_BYTES);
  disk.put(name, bytes);
  return true;
}
