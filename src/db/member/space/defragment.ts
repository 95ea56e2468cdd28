// Automatic defragmentation, which returns the space that compactions have freed to the file system.
//
// Only one member defragments at a time, because copying the store slows the member down, and needs space on a disk
// that other members may share. A lease with a fixed id serves as the lock: every release rejects the grant of an id
// that already exists, and the lease expires if its holder crashes.

import { messageOf } from "../../../base/index.ts";
import { NO_LEADER } from "../leader-tracker.ts";
import { sleep } from "../sleep.ts";
import { NoSpaceToDefragmentError } from "./defragment-engines.ts";
import type { DiskSpace } from "./disk-space.ts";
import { type SpaceParts, usedShare } from "./parts.ts";
import { isDefragmentationDue } from "./pressure.ts";

/** The id of the lease that serves as the lock: "keeldfrg" in ASCII. */
const DEFRAGMENTATION_LEASE = 0x6b65_656c_6466_7267n;
const LEASE_SECONDS = 30;
const RENEW_MS = 5000;
const CHECK_MS = 1000;
/** The delays before the next check, after a successful and after a failed defragmentation. */
const PAUSE_MS = 10_000;
const FAILED_PAUSE_MS = 60_000;
/** Above this fraction of the quota or memory limit, granting the lease might itself raise the NOSPACE alarm. */
const USED_SHARE_MAX = 0.9;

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
        const hasRun = await defragmentExclusively(parts);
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
  const { store } = member.watchable;
  if (member.leader === NO_LEADER || member.isCatchingUp || member.replica.alarms().length > 0) return false;
  if (usedShare(member) > USED_SHARE_MAX) return false;
  const isLockTaken = store.lease(DEFRAGMENTATION_LEASE) !== undefined;
  if (isLockTaken) return false;
  const sizes = { ...engines.sizes(), quotaBytes: config.quotaBytes };
  // Check the sizes alone first, because querying the free space can block if the disk hangs.
  if (!isDefragmentationDue({ ...sizes, freeBytes: Number.POSITIVE_INFINITY })) return false;
  // Engines without a `freeBytes` method have unlimited space.
  return isDefragmentationDue({ ...sizes, freeBytes: engines.freeBytes?.() ?? Number.POSITIVE_INFINITY });
}

/** Defragments while holding the cluster-wide lease. Returns false, without defragmenting, if the lease is taken. */
async function defragmentExclusively(parts: SpaceParts): Promise<boolean> {
  const { member, clock } = parts;
  if (member.cluster.members().length === 1) {
    await defragment(parts);
    return true;
  }
  const id = DEFRAGMENTATION_LEASE;
  const grant = await member.execute({ type: "lease-grant", id, ttlSeconds: LEASE_SECONDS, by: "cluster" });
  if ("refused" in grant) return false;
  // Failures to renew or revoke the lease are ignored. They only make the next member start earlier or later.
  const renewing = clock.every(RENEW_MS, () => void member.leases.keepAlive(id).catch(() => undefined));
  try {
    await defragment(parts);
    return true;
  } finally {
    renewing.cancel();
    await member.execute({ type: "lease-revoke", id, by: "cluster" }).catch(() => undefined);
  }
}

async function defragment({ member, log, observer, signal }: SpaceParts): Promise<void> {
  const bytesBefore = member.status().dbSize;
  await member.maintenance.defragment();
  if (!signal.aborted) log.info({ bytesBefore, bytes: member.status().dbSize }, "defragmented the store");
  observer.repaired?.("defragmentation");
}
