// The error for a member that its cluster already knows, but whose data directory is empty. It must not start, because
// it has forgotten its votes and the entries that it acknowledged.

import type { MemberId } from "../../base/index.ts";
import { idText } from "../../db/member/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { MemberIdentity } from "../identity/index.ts";
import type { RemoteMember } from "../peers/index.ts";

type Ids = Pick<MemberIdentity, "memberId" | "clusterId">;

export class DataLossError extends ServerConfigError {}

/** The member cannot start because its cluster has removed it. Any data that it still has is of no use. */
export class RemovedMemberError extends DataLossError {}

/**
 * Creates an error that explains what happened and what to do. "published" means that the cluster has recorded the
 * member's client URLs, which proves that the member has run before.
 */
export function dataLossError({ memberId, clusterId }: Ids, state: "published" | "removed"): ServerConfigError {
  const member = idText(memberId);
  const cluster = idText(clusterId);
  if (state === "removed")
    return new RemovedMemberError(
      `member ${member} was removed from cluster ${cluster}; add it again (keelson member add), and start it with --initial-cluster-state=existing`,
    );
  return new DataLossError(
    `member ${member} has already been bootstrapped in cluster ${cluster}, but its data directory is empty, so it has lost its votes and log. Replace it: keelson member remove ${member}, keelson member add, then start with --initial-cluster-state=existing`,
  );
}

/**
 * Like `dataLossError` for a "published" member, if another peer lists `otherId` at this member's address. The member
 * has then been replaced already, and one of the peers does not know that yet. The responses don't show which one.
 */
export function laggingPeerError({ memberId, clusterId }: Ids, otherId: MemberId): ServerConfigError {
  return new DataLossError(
    `member ${idText(memberId)} has already been bootstrapped in cluster ${idText(clusterId)}, but its data directory is empty. Another peer lists member ${idText(otherId)} at this address instead, so one of the peers is lagging. Start this member again when that peer has caught up, or leave that peer out of --initial-cluster; keelson endpoint status shows which peer is behind`,
  );
}

/** Throws ServerConfigError if `remote` belongs to the same cluster, and that cluster has seen this member before. */
export function requireNeverStarted(ids: Ids, remote: RemoteMember): void {
  if (remote.clusterId !== ids.clusterId) return; // the transport refuses such a peer, and logs it
  const known = remote.members.find(({ id }) => id === ids.memberId);
  if (known === undefined) throw dataLossError(ids, "removed");
  const hasRunBefore = known.clientUrls.length > 0;
  if (hasRunBefore) throw dataLossError(ids, "published");
}
