// The free space that a restore or a migration needs.
import { statSync } from "node:fs";
import { estimateDataBytes, requireSpaceForCopy } from "../../db/adapters/index.ts";
import type { BoltFile } from "../../db/mvcc/index.ts";
import { requireFreeBytes } from "../../platform/files/index.ts";
import type { DataLayout } from "../identity/index.ts";

/**
 * Returns a function that throws ENOSPC unless the rest of the store in `source` and a log of `logBytes` fit into the
 * member's directories. The estimate is based on the rows, because most of an etcd file may be unused.
 */
export function spaceCheckFor(
  source: BoltFile,
  { member, wal }: DataLayout,
  logBytes: number,
): (writtenBytes: number) => void {
  const dataBytes = estimateDataBytes(source.rows("key")) + estimateDataBytes(source.rows("lease"));
  const sharesDisk = statSync(member).dev === statSync(wal).dev;
  return (writtenBytes) => {
    requireSpaceForCopy(member, { dataBytes, writtenBytes, reserveBytes: sharesDisk ? logBytes : 0 });
    if (!sharesDisk) requireFreeBytes(wal, logBytes);
  };
}
