// Finds the lease ids that unapplied log entries are about to reuse.
//
// A client may grant a new lease with the id of a revoked lease. The leader's revocations and checkpoints identify a
// lease only by its id, so a command meant for the old lease could affect the new lease:
//
//   entry 7   a client revokes lease 5, which has 1 s left
//   entry 8   it grants lease 5 for 600 s
//   entry 9   the leader, which has applied neither, revokes lease 5 as expired, or records that it has 1 s left
import type { LogIndex, RaftNode } from "../../../raft/index.ts";
import { type LeaseId, putsOf } from "../../mvcc/index.ts";
import { decodeProposal, typeOfEntry } from "../commands/command-codec.ts";
import type { MemberCommand } from "../commands/member-command.ts";

/** Returns the lease ids that the entries after `appliedIndex` revoke and then grant again. */
export function reusedIds(node: RaftNode, appliedIndex: LogIndex): ReadonlySet<LeaseId> {
  const revoked = new Set<LeaseId>();
  const reused = new Set<LeaseId>();
  if (appliedIndex >= node.lastIndex) return reused;
  // `entries` returns undefined for a compacted range. Unapplied entries are compacted only on a follower that is
  // installing a snapshot, never on the leader that calls this.
  for (const entry of node.entries({ from: appliedIndex + 1, to: node.lastIndex }) ?? []) {
    if (entry.type !== "command") continue;
    // Decode only the entries that can affect the result.
    const type = typeOfEntry(entry);
    const mayGrant = type === "lease-grant" || type === "put" || type === "txn" || type === "increment";
    const isRelevant = type === "lease-revoke" || (mayGrant && revoked.size > 0);
    if (!isRelevant) continue;
    const command = decodeProposal(entry.command);
    if (command === undefined) continue;
    if (command.type === "lease-revoke") revoked.add(command.id);
    for (const id of idsGrantedBy(command)) if (revoked.has(id)) reused.add(id);
  }
  return reused;
}

/** Returns the ids of the leases that a command may grant. */
function idsGrantedBy(command: MemberCommand): readonly LeaseId[] {
  switch (command.type) {
    case "lease-grant":
      return [command.id];
    case "increment":
      return command.request.expiry === undefined ? [] : [command.request.expiry.lease];
    case "put":
    case "txn":
      // A put with either duration may grant the lease that it names. As in etcd, id 0 stands for "no lease".
      return putsOf(command)
        .filter((put) => put.grantSeconds !== undefined || put.ttlSeconds !== undefined)
        .map((put) => put.lease ?? 0n);
    default:
      return [];
  }
}
