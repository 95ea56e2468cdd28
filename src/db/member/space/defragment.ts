// Automatic defragmentation, which returns the space that compactions have freed to the file system.

import { messageOf } from "../../../base/index.ts";
import { NO_LEADER } from "../leader-tracker.ts";
import { sleep } from "../sleep.ts";
import { NoSpaceToDefragmentError } from "./defragment-engines.ts";
import { isLockTaken, mayGrantLock, withDefragmentationLock } from "./defragmentation-lock.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { SpaceParts } from "./parts.ts";
import { isDefragmentationDue } from "./pressure.ts";

const CHECK_MS = 1000;
/** The delays before the next check, after a successful and after a failed defragmentation. */
const PAUSE_MS = 10_000;
const FAILED_PAUSE_MS = 60_000;

/** Periodically checks whether the store should be defragmented, and does so. Runs until the member stops. */
export async function defragmentWhenDue(
  parts: SpaceParts,
  disk: Pick<DiskSpace, "isShort" | "freeBytes" | "reserveFor">,
): Promise<void> {
  const { clock, log, signal } = parts;
  let pauseMs = CHECK_MS;
  for (;;) {
    await sleep(clock, pauseMs, signal);
    if (signal.aborted) return;
    let isUrgent = false;
    try {
      pauseMs = CHECK_MS;
      isUrgent = canReclaimDiskSpace(parts, disk);
      if (isUrgent) {
        // Writes are waiting for disk space, so the short check interval stays in effect.
        await disk.reserveFor(() => defragment(parts));
      } else if (isDue(parts)) {
        const hasRun = await withDefragmentationLock(parts, () => defragment(parts));
        if (hasRun) pauseMs = PAUSE_MS;
      }
    } catch (error) {
      if (!signal.aborted) log.warn({ error: messageOf(error) }, "cannot defragment the store");
      // Retry soon if writes are waiting and the copy didn't fit: the log may have needed the space only briefly.
      pauseMs = isUrgent && error instanceof NoSpaceToDefragmentError ? CHECK_MS : FAILED_PAUSE_MS;
    }
  }
}

/** Whether this is a single-member cluster with a nearly full disk, on which a defragmentation would reclaim space. */
export function canReclaimDiskSpace(
  { member, config, storage: { engines } }: SpaceParts,
  disk: Pick<DiskSpace, "isShort" | "freeBytes">,
): boolean {
  if (!disk.isShort || member.isCatchingUp || member.watchable.store.compaction !== "done") return false;
  return isDefragmentationDue({
    ...engines.sizes(),
    freeBytes: disk.freeBytes,
    quotaBytes: config.quotaBytes,
    isShort: true,
  });
}

function isDue({ member, config, storage: { engines } }: SpaceParts): boolean {
  if (member.leader === NO_LEADER || member.isCatchingUp) return false;
  if (!mayGrantLock(member) || isLockTaken(member)) return false;
  const sizes = { ...engines.sizes(), quotaBytes: config.quotaBytes };
  // Check the sizes alone first, because querying the free space can block if the disk hangs.
  if (!isDefragmentationDue({ ...sizes, freeBytes: Number.POSITIVE_INFINITY })) return false;
  // Engines without a `freeBytes` method have unlimited space.
  return isDefragmentationDue({ ...sizes, freeBytes: engines.freeBytes?.() ?? Number.POSITIVE_INFINITY });
}

async function defragment({ member, log, observer, signal }: SpaceParts): Promise<void> {
  const bytesBefore = member.status().dbSize;
  await member.maintenance.defragment();
  if (!signal.aborted) log.info({ bytesBefore, bytes: member.status().dbSize }, "defragmented the store");
  observer.repaired?.("defragmentation");
}
