// The lease ids that are about to belong to other leases.
//
// A client may choose an id again. The leader's own commands name a lease only by its id, so they could hit the new one:
//
//   entry 7   a client revokes lease 5, which has 1 s left
//   entry 8   it grants lease 5 for 600 s
//   entry 9   the leader, which has applied neither, revokes lease 5 as expired, or records that it has 1 s left
import type { LogIndex, RaftNode } from "../../../raft/index.ts";
import { type LeaseId, putsOf } from "../../mvcc/index.ts";
import { decodeProposal, typeOfEntry } from "../commands/command-codec.ts";

/** The ids that the entries after `appliedIndex` revoke, and then grant. */
export function reusedIds(node: RaftNode, appliedIndex: LogIndex): ReadonlySet<LeaseId> {
  const [revoked, reused] = [new Set<LeaseId>(), new Set<LeaseId>()];
  if (appliedIndex >= node.lastIndex) return reused;
  for (const entry of node.entries({ from: appliedIndex + 1, to: node.lastIndex }) ?? []) {
    const type = typeOfEntry(entry);
    const mayReuse =
      revoked.size > 0 && (type === "lease-grant" || type === "put" || type === "txn" || type === "increment");
    if (entry.type !== "command" || (type !== "lease-revoke" && !mayReuse)) continue;
    const command = decodeProposal(entry.command);
    if (command?.type === "lease-revoke") revoked.add(command.id);
    if (command?.type === "lease-grant" && revoked.has(command.id)) reused.add(command.id);
    const offered = command?.type === "increment" ? command.request.expiry?.lease : undefined;
    if (offered !== undefined && revoked.has(offered)) reused.add(offered);
    if (command?.type !== "put" && command?.type !== "txn") continue;
    for (const { lease = 0n, ttlSeconds, grantSeconds } of putsOf(command))
      if ((grantSeconds ?? ttlSeconds) !== undefined && revoked.has(lease)) reused.add(lease);
  }
  return reused;
}
