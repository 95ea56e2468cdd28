// Decides who stops serving when one cluster has become two.
//
// Problem: a cluster has grown from member 1 to members 1, 2 and 3. Then 1 loses its disk. Its flags list only itself,
// so it bootstraps an empty cluster, and acknowledges writes that 2 and 3 never see. The same happens if its volume is
// rolled back to when it was alone, if a backup is restored on 1 alone, or if 1 is started with --force-new-cluster.
// The last two may also be a deliberate recovery, and then it is 2 and 3 that must not return.
//
// Idea: 1 knows no peers, but 2 and 3 still announce themselves to it, because they miss it. Each announcement carries
// a claim, which describes the sender's cluster. A recovery looks exactly like a mistake, so time decides: a recovered
// cluster is "established" once it has served unchallenged for five minutes, or has several voters. From then on it is
// the successor of the old cluster, whose members ask their voters before they start.
//
//   the second cluster                                   who yields
//   a sole voter that began again by accident            that member: at first to any old peer, later to a live cluster
//   a recovered sole voter that is not established       that member, to a live cluster
//   is established, and the old members start            the old members, unless one of them has a leader
//   has several voters, or is established, and both run  neither; with `auto`, the smaller side is not ready
//
// A member yields only while it hears from the other side, and that is never written to disk. A member that yields
// sends nothing that could make the other side yield.
//
// Any cluster can list an address by mistake, so a claim stops a member only if the data of both clusters has a common
// origin, and if the recipient has really run in the sender's cluster. The claim is part of the announcement, so that a
// caller on an open peer port cannot make a member request a URL.
import type { MemberId } from "../../base/index.ts";
import { areOtherHistories } from "../replica/index.ts";
import { type ClusterEpoch, isSameEpoch, peerClusterId } from "./epoch.ts";
import { canSupport, type LogReport } from "./missing-entries.ts";

/** How long a sole voter must serve without yielding before its clients may be relying on its data. */
export const ESTABLISHED_MS = 5 * 60_000;
/**
 * How long the old members wait for a successor that has no leader. That covers the successor's first election. If it
 * has lost its own quorum, waiting longer would leave both sides stopped.
 */
const LEADERLESS_SUCCESSOR_MS = 15_000;

/** Identifies a cluster, and the data that it began with. */
interface Lineage extends ClusterEpoch {
  readonly historyId?: bigint | undefined;
  /** The hash of the backup that the cluster was restored from, if any. */
  readonly backup?: string | undefined;
  /** The ID of the cluster that wrote that backup, if the backup records it. */
  readonly restoredFrom?: bigint | undefined;
}

/** What a running member tells a silent peer about its cluster. Release 0.8.0 leaves out the last three fields. */
export interface ClusterClaim extends Lineage, LogReport {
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
  /** The number of voters that the sender is connected to, including itself. */
  readonly runningVoters?: number | undefined;
  /** The number of voters that form a majority. Undefined if the sender has no vote. */
  readonly quorum?: number | undefined;
  readonly isEstablished?: boolean | undefined;
}

/** The member that receives a claim. */
export interface ClaimRecipient extends Lineage {
  readonly isAuto: boolean;
  readonly isSoleVoter: boolean;
  readonly hasLeader: boolean;
  readonly runningVoters: number;
  /** Whether the member has served for ESTABLISHED_MS since its start, or since it last yielded. */
  readonly hasServedLong: boolean;
  readonly isEstablished: boolean;
  /** Whether the member runs with --force-new-cluster-despite-leader. */
  readonly servesRegardless: boolean;
  /** Whether the sender belongs to the recipient's cluster, or once did. */
  readonly knowsSender: boolean;
  /** Whether a member of the recipient's cluster has the sender's peer URL. */
  readonly listsSender: boolean;
  /** Whether the recipient's --initial-cluster lists the sender's name. */
  readonly isSenderInitialMember: boolean;
  /** Whether it lists the sender's peer URL, and the recipient is not connected to a member at that URL. */
  readonly missesSender: boolean;
  /** Whether the recipient has bootstrapped its cluster alone, so that the cluster ID derives from its flags only. */
  readonly isFounder: boolean;
  /** Whether the recipient's flags describe the sender's cluster, although the cluster IDs may differ. */
  readonly isConfiguredForSender: boolean;
}

/** The clusters that an established cluster has replaced. */
export interface Predecessors {
  /** The cluster ID and the history ID of the cluster whose backup was restored. */
  readonly restoredFrom?: bigint | undefined;
  readonly restoredHistory?: bigint | undefined;
  /** The `peerClusterId` of each cluster that it was forced from. */
  readonly forcedFrom: readonly bigint[];
}

/** The response of the process at the peer URL of a voter. */
export interface VoterResponse {
  readonly peerClusterId: bigint;
  readonly historyId?: bigint | undefined;
  readonly hasLeader?: boolean | undefined;
  /** Present if the process belongs to an established cluster. */
  readonly predecessors?: Predecessors | undefined;
}

/** A member has received `claim`. `recent` has the latest claim of every sender that is still announcing itself. */
interface Claimed {
  readonly self: ClaimRecipient;
  readonly claim: ClusterClaim;
  readonly recent: readonly ClusterClaim[];
}

/** A member that has seen no leader since its start has queried its voters. */
interface Starting {
  readonly self: Lineage;
  readonly responses: readonly VoterResponse[];
  /** The time since a successor last had a leader, or since the member began to ask. */
  readonly leaderlessMs: number;
}

export type Conflict =
  /** The member rejects requests. */
  | "not-serving"
  /** The member does not start, because its cluster has a successor. */
  | "superseded"
  /** The member serves, but fails its readiness checks. */
  | "not-ready"
  /** The member has split from a running cluster, but keeps serving. */
  | "both-serving"
  /** A peer has this member's cluster ID, but another history ID. Either side may be the original. */
  | "other-history";

/** Returns what a member must do about another cluster, or undefined if there is no conflict. */
export function decideConflict(situation: Claimed | Starting): Conflict | undefined {
  if ("responses" in situation) return isSuperseded(situation) ? "superseded" : undefined;
  const { self, claim, recent } = situation;
  const split = splitOf(self, claim);
  const isAlive = isClusterAlive(claim, recent);
  const mayStop = self.isSoleVoter && !self.servesRegardless;
  if (mayStop && split === "accident" && (isAlive || !self.hasServedLong)) return "not-serving";
  if (mayStop && split === "recovery" && isAlive && !self.isEstablished) return "not-serving";
  if (self.isAuto && isAlive && isSmallerSide(self, claim)) return "not-ready";
  // An operator restores or forces a member because its cluster has lost the quorum, so what remains of that cluster
  // doesn't count. After a lost or rolled-back disk, even a single peer has data that the recipient lacks.
  if (split === "accident" || (split === "recovery" && isAlive)) return "both-serving";
  return hasOtherHistory(self, claim) ? "other-history" : undefined;
}

/** Whether the two members have the same cluster ID, but stem from different bootstraps or restores. */
export function hasOtherHistory(self: Lineage, peer: Lineage): boolean {
  return isSameEpoch(self, peer) && areOtherHistories(self.historyId, peer.historyId);
}

/** Whether the cluster was created by a restore, by --force-new-cluster, or by moving all voters. */
export function isRecovered({ backup, epoch }: Lineage): boolean {
  return backup !== undefined || epoch !== undefined;
}

/** Whether the responding process belongs to an established cluster that was restored or forced from that of `self`. */
export function isSuccessor(self: Lineage, { peerClusterId: id, predecessors }: VoterResponse): boolean {
  if (predecessors === undefined || id === peerClusterId(self)) return false;
  const { forcedFrom, restoredFrom, restoredHistory } = predecessors;
  // Forcing changes the history ID, and the backup may be older than that.
  const isOtherHistory = self.epoch === undefined && areOtherHistories(self.historyId, restoredHistory);
  return forcedFrom.includes(peerClusterId(self)) || (restoredFrom === self.clusterId && !isOtherHistory);
}

/** Whether the responding process belongs to the cluster of `self`, and has a leader. */
export function isPeerWithLeader(self: Lineage, response: VoterResponse): boolean {
  const isPeer = response.peerClusterId === peerClusterId(self);
  return isPeer && !areOtherHistories(self.historyId, response.historyId) && response.hasLeader === true;
}

function isSuperseded({ self, responses, leaderlessMs }: Starting): boolean {
  if (responses.some((response) => isPeerWithLeader(self, response))) return false;
  const successors = responses.filter((response) => isSuccessor(self, response));
  return successors.some(({ hasLeader }) => hasLeader || leaderlessMs < LEADERLESS_SUCCESSOR_MS);
}

/** Returns how the recipient has left the sender's cluster, or undefined if it should not belong to that cluster. */
function splitOf(self: ClaimRecipient, claim: ClusterClaim): "accident" | "recovery" | undefined {
  if (!hasCommonOrigin(self, claim)) return undefined;
  // A cluster with its founder's ID has run there, even if the founder has since been removed and added again.
  const isListedFounder = self.isFounder && claim.listsRecipient === true && isSameEpoch(self, claim);
  if (claim.recipientId === undefined && !isListedFounder) {
    // Two members that were restored or forced separately don't list each other, but their flags do.
    const areRecoveredAlone = [self, claim].every((member) => member.isSoleVoter && isRecovered(member));
    return areRecoveredAlone && self.isSenderInitialMember && losesTie(self, claim) ? "recovery" : undefined;
  }
  if (!isSameEpoch(self, claim)) return isRecovered(self) ? "recovery" : "accident";
  // A lagging member may not know a new peer yet. A sole voter must, because nothing commits without it.
  if (self.knowsSender || !self.isSoleVoter) return undefined;
  // A recovered cluster may have grown before its first member was rolled back. An epoch is random, so it identifies
  // the recovery, but one backup can be restored twice under the same cluster ID.
  const isSameRecovery = self.epoch !== undefined || self.historyId === claim.historyId;
  return isRecovered(self) && !isSameRecovery ? "recovery" : "accident";
}

function hasCommonOrigin(self: ClaimRecipient, claim: ClusterClaim): boolean {
  const [own, other] = [originsOf(self), originsOf(claim)];
  return self.isConfiguredForSender || own.some((origin) => other.includes(origin));
}

function originsOf({ clusterId, restoredFrom, backup }: Lineage): readonly (bigint | string)[] {
  return [clusterId, restoredFrom, backup].filter((origin) => origin !== undefined);
}

/**
 * Whether the sender's cluster has a leader, or a connected majority that will elect one. Each voter speaks for itself,
 * so those that wait at startup or have diverged don't count, because they send no claims. A leader counts only while
 * no voter lacks entries, because the responses of such a voter keep a leader in office that cannot commit.
 */
function isClusterAlive(claim: ClusterClaim, recent: readonly ClusterClaim[]): boolean {
  const isPeer = (other: ClusterClaim): boolean =>
    other.memberId !== claim.memberId && isSameEpoch(other, claim) && !hasOtherHistory(other, claim);
  const claims = [claim, ...recent.filter(isPeer)];
  if (claim.hasLeader && !claims.some(({ missingCommit }) => missingCommit)) return true;
  const connected = claims.filter(({ quorum, runningVoters = 0 }) => quorum !== undefined && runningVoters >= quorum);
  const electors = connected.filter((voter) => canSupport(voter, connected));
  return electors.some(({ quorum = 0 }) => electors.length >= quorum);
}

/**
 * Whether both clusters have a leader and count this machine as theirs, and the sender's takes precedence. This needs
 * no common origin, because only authenticated announcements reach a member with `auto`.
 */
function isSmallerSide(self: ClaimRecipient, claim: ClusterClaim): boolean {
  if (!self.hasLeader || !claim.hasLeader || isSameEpoch(self, claim)) return false;
  // A cluster with several voters and a leader has at least two that run.
  const { listsRecipient = false, runningVoters = claim.isSoleVoter ? 1 : 2 } = claim;
  const isSibling = claim.clusterId === self.clusterId && self.missesSender;
  if (!listsRecipient && !isSibling) return false;
  if (runningVoters !== self.runningVoters) return runningVoters > self.runningVoters;
  return listsRecipient === self.listsSender ? losesTie(self, claim) : listsRecipient;
}

/** Orders two clusters. Both sides apply this rule, so exactly one of them loses. */
function losesTie(self: ClaimRecipient, claim: ClusterClaim): boolean {
  const { isEstablished = self.isEstablished } = claim;
  if (isRecovered(self) && isRecovered(claim) && isEstablished !== self.isEstablished) return isEstablished;
  if (!isSameEpoch(self, claim)) return peerClusterId(claim) < peerClusterId(self);
  // Restores with the default name and peer URL even yield the same cluster ID.
  return claim.historyId !== undefined && self.historyId !== undefined && claim.historyId < self.historyId;
}
