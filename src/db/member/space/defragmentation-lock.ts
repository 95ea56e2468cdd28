// Lets only one member at a time copy its store automatically, because a copy slows the member down, and needs space on
// a disk that other members may share.
//
// A lease with a fixed id serves as the lock: every release rejects the grant of an id that already exists, and the
// lease expires if its holder crashes.
import type { ReplicatedMember } from "../replicated-member.ts";
import { type SpaceParts, usedShare } from "./parts.ts";

/** The id of the lease that serves as the lock: "keeldfrg" in ASCII. */
const DEFRAGMENTATION_LEASE = 0x6b65_656c_6466_7267n;
const LEASE_SECONDS = 30;
const RENEW_MS = 5000;
/** Above this fraction of the quota or memory limit, granting the lease might itself raise the NOSPACE alarm. */
const USED_SHARE_MAX = 0.9;

export function isLockTaken(member: ReplicatedMember): boolean {
  return member.watchable.store.lease(DEFRAGMENTATION_LEASE) !== undefined;
}

/** Whether the cluster can safely grant one more lease. */
export function mayGrantLock(member: ReplicatedMember): boolean {
  return member.replica.alarms().length === 0 && usedShare(member) <= USED_SHARE_MAX;
}

/** Runs `work` while holding the lock. Returns false, without running it, if another member holds the lock. */
export async function withDefragmentationLock(
  { member, clock }: Pick<SpaceParts, "member" | "clock">,
  work: () => Promise<void>,
): Promise<boolean> {
  if (member.cluster.members().length === 1) {
    await work();
    return true;
  }
  const id = DEFRAGMENTATION_LEASE;
  const grant = await member.execute({ type: "lease-grant", id, ttlSeconds: LEASE_SECONDS, by: "cluster" });
  if ("refused" in grant) return false;
  // Failures to renew or revoke the lease are ignored. They only make the next member start earlier or later.
  const renewing = clock.every(RENEW_MS, () => void member.leases.keepAlive(id).catch(() => undefined));
  try {
    await work();
    return true;
  } finally {
    renewing.cancel();
    await member.execute({ type: "lease-revoke", id, by: "cluster" }).catch(() => undefined);
  }
}
