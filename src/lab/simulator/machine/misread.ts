// Injects a transient single-bit read error. It affects only data that has long been durable, so recovery must not
// mistake it for a torn write.

import type { Prng } from "../../../base/index.ts";
import type { DiskReader } from "../../../db/wal/index.ts";
import { DISK_SECTOR_BYTES } from "./crash-disk.ts";

/**
 * The disk with one bit flipped, anywhere in a random file. In the active segment, only the first record is eligible.
 */
export function misread(disk: DiskReader, prng: Prng): DiskReader {
  const names = disk.list().filter((name) => !name.endsWith(".new"));
  if (names.length === 0) return disk;
  const latest = names.findLast((name) => name.endsWith(".wal"));
  const corruptFile = prng.pick(names);
  const fraction = prng.float();
  const read = (name: string): Uint8Array | undefined => {
    const bytes = disk.read(name);
    if (name !== corruptFile || bytes === undefined || bytes.length === 0) return bytes;
    const at = name === latest ? DISK_SECTOR_BYTES + Math.floor(32 * fraction) : Math.floor(bytes.length * fraction);
    bytes[at] = (bytes[at] ?? 0) ^ (1 << Math.floor(8 * fraction));
    return bytes;
  };
  return { list: () => disk.list(), read };
}
