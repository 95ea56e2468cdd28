// Defragmentation after compactions, by one member at a time.
//
// A member that copies its store answers more slowly, and needs room for the copy on a disk that others may share. So
// it first takes a lease with a fixed id. The cluster grants an id only once at a time, in every release, and the lease
// of a member that crashed expires.

import { messageOf } from "../../../base/index.ts";
import { sleep } from "../sleep.ts";
import { NoSpaceToDefragmentError } from "./defragment-engines.ts";
import type { DiskSpace } from "./disk-space.ts";
import { type SpaceParts, usedShare } from "./parts.ts";
import { isDefragmentationDue } from "./pressure.ts";

/** "keeldfrg" in ASCII. */
const DEFRAGMENTATION_LEASE = 0x6b65_656c_6466_7267n;
const LEASE_SECONDS = 30;
const RENEW_MS = 5000;
const LOOK_MS = 1000;
/** The pauses after a defragmentation, and after one that failed. */
const PAUSE_MS = 10_000;
const FAILED_PAUSE_MS = 60_000;
/** In a fuller store, the lease itself might raise the alarm. */
const USED_SHARE_MAX = 0.9;

/** Runs until the member stops. */
export async function defragmentWhenDue(
  parts: SpaceParts,
  disk: Pick<DiskSpace, "isShort" | "freeBytes" | "reserveFor">,
): Promise<void> {
  const { clock, log, signal } = parts;
  for (let pauseMs = LOOK_MS; ; ) {
    await sleep(clock, pauseMs, signal);
    if (signal.aborted) return;
    let isUrgent = false;
    try {
      pauseMs = LOOK_MS;
      // Writes wait for this room, so no longer pause follows.
      isUrgent = winsRoom(parts, disk);
      if (isUrgent) await disk.reserveFor(() => defragment(parts));
      else if (isDue(parts) && (await defragmentInTurn(parts))) pauseMs = PAUSE_MS;
    } catch (error) {
      if (!signal.aborted) log.warn({ error: messageOf(error) }, "cannot defragment the store");
      // The log may have needed the space only briefly, and writes are waiting for the next attempt.
      pauseMs = isUrgent && error instanceof NoSpaceToDefragmentError ? LOOK_MS : FAILED_PAUSE_MS;
    }
  }
}

/** Whether a defragmentation gives a lone member room to write again. */
export function winsRoom(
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
  if (member.leader === 0n || member.isCatchingUp || member.replica.alarms().length > 0) return false;
  if (usedShare(member) > USED_SHARE_MAX || store.lease(DEFRAGMENTATION_LEASE) !== undefined) return false;
  const sizes = { ...engines.sizes(), quotaBytes: config.quotaBytes };
  // The file system is asked last: on a disk that hangs, that may block.
  const isDueWith = (freeBytes = Number.POSITIVE_INFINITY): boolean => isDefragmentationDue({ ...sizes, freeBytes });
  return isDueWith() && isDueWith(engines.freeBytes?.());
}

/** False: it is another member's turn. */
async function defragmentInTurn(parts: SpaceParts): Promise<boolean> {
  const { member, clock } = parts;
  if (member.cluster.members().length === 1) return await defragment(parts);
  const id = DEFRAGMENTATION_LEASE;
  if ("refused" in (await member.execute({ type: "lease-grant", id, ttlSeconds: LEASE_SECONDS, by: "cluster" })))
    return false;
  // A renewal or a revocation that fails only costs time.
  const renewing = clock.every(RENEW_MS, () => void member.leases.keepAlive(id).catch(() => undefined));
  try {
    return await defragment(parts);
  } finally {
    renewing.cancel();
    await member.execute({ type: "lease-revoke", id, by: "cluster" }).catch(() => undefined);
  }
}

async function defragment({ member, log, observer, signal }: SpaceParts): Promise<true> {
  const bytesBefore = member.status().dbSize;
  await member.maintenance.defragment();
  if (!signal.aborted) log.info({ bytesBefore, bytes: member.status().dbSize }, "defragmented the store");
  observer.repaired?.("defragmentation");
  return true;
}
