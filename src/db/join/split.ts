// Recognizes that a member has split from its cluster, and has formed a second one.
//
// Problem: a cluster has grown from member 1 to members 1, 2 and 3. Then 1 loses its disk. Its flags list only itself,
// so it bootstraps an empty cluster, and acknowledges writes that 2 and 3 never see. The same happens if its volume is
// rolled back to when it was alone, if a backup is restored on 1 alone, or if 1 is started with --force-new-cluster.
//
// Idea: 1 knows no peers, but 2 and 3 still announce themselves to it, because they miss it. Each announcement carries
// a claim, which describes the sender's cluster. Any cluster can list an address by mistake, so a claim counts only if
// the data of both clusters has a common origin, and if the recipient has really run in the sender's cluster.
//
// The claim is part of the announcement, so that a caller on an open peer port cannot make a member request a URL.
import type { MemberId } from "../../base/index.ts";
import { areOtherHistories } from "../replica/index.ts";
import { type ClusterEpoch, isSameEpoch, peerClusterId } from "./epoch.ts";

/** Identifies a cluster, and the data that it began with. */
interface Lineage extends ClusterEpoch {
  readonly historyId?: bigint | undefined;
  /** The hash of the backup that the cluster was restored from, if any. */
  readonly backup?: string | undefined;
  /** The ID of the cluster that wrote that backup, if the backup records it. */
  readonly restoredFrom?: bigint | undefined;
}

/** What a running member tells a silent peer about its cluster. */
export interface ClusterClaim extends Lineage {
  /** The sender. */
  readonly memberId: MemberId;
  readonly isSoleVoter: boolean;
  /** Whether the sender is the leader, or is connected to it. */
  readonly hasLeader: boolean;
  /** Whether a member of the sender's cluster has the recipient's peer URL. */
  readonly listsRecipient?: boolean | undefined;
  /**
   * The ID under which the recipient has run in the sender's cluster. Undefined if it is not listed, or never started.
   */
  readonly recipientId?: MemberId | undefined;
}

/** The member that receives a claim. */
export interface ClaimRecipient extends Lineage {
  readonly isSoleVoter: boolean;
  /** Whether the sender belongs to the recipient's cluster, or once did. */
  readonly knowsSender: boolean;
  /** Whether the recipient's --initial-cluster lists the sender. */
  readonly isSenderInitialMember: boolean;
  /** Whether the recipient has bootstrapped its cluster alone, so that the cluster ID derives from its flags only. */
  readonly isFounder: boolean;
  /** Whether the recipient's flags describe the sender's cluster, although the cluster IDs may differ. */
  readonly isConfiguredForSender: boolean;
}

/** Whether the recipient should belong to the sender's cluster, but runs in another one. */
export function hasSplitFrom(self: ClaimRecipient, claim: ClusterClaim): boolean {
  if (!hasCommonOrigin(self, claim)) return false;
  // A cluster with its founder's ID has run there, even if the founder has since been removed and added again.
  const isListedFounder = self.isFounder && claim.listsRecipient === true && isSameEpoch(self, claim);
  if (claim.recipientId === undefined && !isListedFounder) return losesTie(self, claim);
  // A lagging member may not know a new peer yet. A sole voter must, because nothing commits without it.
  if (isSameEpoch(self, claim) && (self.knowsSender || !self.isSoleVoter)) return false;
  // An operator restores or forces a member because its cluster has lost the quorum, so what remains of that cluster
  // doesn't count. After a lost or rolled-back disk, even a single peer has data that the recipient lacks.
  const isSameHistory = isSameEpoch(self, claim) && self.historyId === claim.historyId;
  const replacesSendersCluster = isRecovered(self) && !isSameHistory;
  return claim.hasLeader || !replacesSendersCluster;
}

/** Whether the two members have the same cluster ID, but stem from different bootstraps or restores. */
export function hasOtherHistory(self: Lineage, peer: Lineage): boolean {
  return isSameEpoch(self, peer) && areOtherHistories(self.historyId, peer.historyId);
}

/** Whether the cluster was created by a restore, by --force-new-cluster, or by moving all voters. */
export function isRecovered({ backup, epoch }: Lineage): boolean {
  return backup !== undefined || epoch !== undefined;
}

function hasCommonOrigin(self: ClaimRecipient, claim: ClusterClaim): boolean {
  const [own, other] = [originsOf(self), originsOf(claim)];
  return self.isConfiguredForSender || own.some((origin) => other.includes(origin));
}

function originsOf({ clusterId, restoredFrom, backup }: Lineage): readonly (bigint | string)[] {
  return [clusterId, restoredFrom, backup].filter((origin) => origin !== undefined);
}

/**
 * Two members that were restored or forced separately don't list each other, but their flags do. Both apply this rule,
 * so exactly one of them has split. The order is the same as in `findConflictingCluster`.
 */
function losesTie(self: ClaimRecipient, claim: ClusterClaim): boolean {
  const areRecoveredAlone = [self, claim].every((member) => member.isSoleVoter && isRecovered(member));
  if (!areRecoveredAlone || !self.isSenderInitialMember || !claim.hasLeader) return false;
  if (!isSameEpoch(self, claim)) return peerClusterId(claim) < peerClusterId(self);
  // Restores with the default name and peer URL even yield the same cluster ID.
  return claim.historyId !== undefined && self.historyId !== undefined && claim.historyId < self.historyId;
}
