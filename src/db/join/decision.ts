// Decides whether a member without usable data bootstraps a cluster, joins one, or waits. The input is one round of
// responses from its peers. A peer that doesn't respond is never assumed to be empty. A "seed" is a member that is
// listed in --initial-cluster. An "epoch" distinguishes clusters that share an id, as after --force-new-cluster.
//
// An id must belong to one data directory. Otherwise a member could vote, lose its disk, and vote again in the same
// term. So the ids of a new cluster aren't derived from the flags: each seed chooses a random id, and stores it before
// it responds to a peer. A directory that was wiped gets a new id.
//
// Problem: seeds 1, 2 and 3 have chosen the ids a, b and c. Seed 1 finds all seeds empty, and bootstraps the cluster
// {a, b, c}. Seed 3 still has an older response in which 1 was empty. Meanwhile 2 is wiped and chooses d, so 3
// bootstraps {a, d, c}. Now there are two clusters, and possibly neither ever gets a majority.
//
// Idea: each seed also reports the ids that it saw in its last round. It bootstraps only if all seeds report the ids
// that it sees now. Seed 1 never reports {a, d, c}, so 3 waits, finds the cluster of 1, and starts there as c. Seed 2
// finds that cluster too, and replaces b.

import type { ClusterMember, MemberAttributes, MemberId } from "../../base/index.ts";
import { isUnused, type JoinRequest } from "./admission.ts";
import { type ClusterEpoch, isSameEpoch, peerClusterId } from "./epoch.ts";
import { decideMove, type Resumption } from "./move.ts";
import { type Peer, sharesUrl } from "./peer.ts";
import type { Unfitness } from "./repair.ts";
import { type MemberAnswer, type MovedReport, membersAmong, type PeerAnswer } from "./reports.ts";

/** The member whose data is in the local directory, provided that it isn't known to have been removed. */
export interface FormerSelf extends ClusterEpoch {
  readonly memberId: MemberId;
  /** Set if the data is intact, but the peer URLs have changed. Otherwise the data itself can't be trusted. */
  readonly moved?: MovedReport | undefined;
  /** Set if the committed log has diverged from the cluster's. Such a member never asks for its own removal. */
  readonly forked?: true | undefined;
  /** Set if the leader has found the data rolled back or corrupt. */
  readonly unfit?: Unfitness | undefined;
}

/** The local member. */
interface Self extends Peer {
  /** The random id of an empty directory. Undefined if the directory holds old data, which rules out bootstrapping. */
  readonly id: MemberId | undefined;
  readonly isSeed: boolean;
  /** Whether the cluster has listed this member as a learner, so that it rejoins as one. */
  readonly isLearner: boolean;
  /** Whether this member has run long enough for the members of any existing cluster to contact it (newcomer.ts). */
  readonly hasListened: boolean;
  /** --initial-cluster-token, if it was given. */
  readonly explicitToken?: string | undefined;
  /** The cluster that the data in the directory belongs to. Rejoining that cluster needs no matching token. */
  readonly formerClusterId?: bigint | undefined;
  readonly former?: FormerSelf | undefined;
}

/** Why a member must wait. "These peers" are the `peers` of the decision. */
export type WaitCause =
  /** These peers didn't answer, and may have data. */
  | "silent"
  /** These peers belong to different clusters. */
  | "two-clusters"
  /** These peers belong to a cluster with another token. */
  | "other-token"
  /** These peers belong to another cluster or epoch than the data in the directory. */
  | "other-epoch"
  /** The peer URLs have changed, the cluster has no leader, and not all voters have moved (move.ts). */
  | "moved"
  /** The committed log has diverged from the cluster's, and no leader has shown that the member was removed. */
  | "forked"
  /** These peers have a cluster, but none of them leads it. */
  | "no-leader"
  /** The leader doesn't run with `auto`. */
  | "leader-without-auto"
  /** All peers are empty, but this member can't bootstrap a cluster, because it isn't a seed or has old data. */
  | "no-cluster"
  /**
   * These seeds haven't confirmed the ids that this member sees. That takes one round, unless their seed lists differ.
   */
  | "unconfirmed";

export type StartDecision =
  /**
   * Start as one of `firstMembers`, under the chosen random id. `isLate` means that another seed has already
   * bootstrapped the cluster, which may therefore have data.
   */
  | {
      readonly type: "begin";
      readonly clusterId: bigint;
      readonly epoch?: bigint | undefined;
      readonly firstMembers: readonly Pick<MemberAttributes, "id" | "peerUrls">[];
      readonly isLate: boolean;
    }
  /**
   * Start under the chosen random id, which the cluster was bootstrapped with. The membership has changed since, so the
   * initial membership must be learned from the log.
   */
  | {
      readonly type: "catch-up";
      readonly clusterId: bigint;
      readonly epoch?: bigint | undefined;
      readonly members: readonly ClusterMember[];
    }
  /**
   * Ask the leader for a new id. `mustLeave` means that a CORRUPT alarm for the former id blocks the cluster's writes,
   * so that id must be removed even if this member can't join yet.
   */
  | {
      readonly type: "join";
      readonly leader: Peer;
      readonly request: JoinRequest & { readonly clusterId: bigint };
      readonly mustLeave?: true;
    }
  | Resumption
  | { readonly type: "wait"; readonly cause: WaitCause; readonly peers: readonly Peer[] };

interface RoundResult {
  readonly decision: StartDecision;
  /** The sorted ids of all seeds, which this member reports to its peers. Empty unless it is ready to bootstrap. */
  readonly seen: readonly MemberId[];
}

/** Decides how to start after one round of polling. `answers` must have an element for every other known peer. */
export function decideStart(self: Self, answers: readonly PeerAnswer[]): RoundResult {
  if (self.former !== undefined) return { decision: decideWithData(self, self.former, answers), seen: [] };
  const members = membersAmong(answers);
  if (members.length > 0) return { decision: decideInCluster(self, members), seen: [] };
  // Moved and forked peers have data, so they prevent a new cluster just as silent peers do.
  const silent = answers.filter(({ report }) => report?.type !== "empty");
  if (silent.length > 0) return { decision: wait("silent", silent), seen: [] };
  return decideBootstrap(self, answers);
}

/** Decides when all peers are empty: bootstraps a cluster once every seed has confirmed the same ids. */
function decideBootstrap(self: Self, answers: readonly PeerAnswer[]): RoundResult {
  const { id, peerUrls } = self;
  if (id === undefined || !self.isSeed) return { decision: wait("no-cluster", answers), seen: [] };

  const seeds = answers.flatMap(({ peer, isSeed, report }) =>
    isSeed && report?.type === "empty" ? [{ peer, report }] : [],
  );
  if (!self.hasListened) return { decision: wait("unconfirmed", seeds), seen: [] };
  const firstMembers = [
    { id, peerUrls },
    ...seeds.map(({ peer, report }) => ({ id: report.id, peerUrls: peer.peerUrls })),
  ];
  const seen = [...new Set(firstMembers.map((member) => member.id))].sort((a, b) => (a < b ? -1 : 1));
  // Two URLs that lead to one process would give it two votes.
  const hasDuplicateId = seen.length < firstMembers.length;
  if (hasDuplicateId) return { decision: wait("unconfirmed", seeds), seen: [] };
  const unconfirmed = seeds.filter(({ report }) => report.seen.join() !== seen.join());
  if (unconfirmed.length > 0) return { decision: wait("unconfirmed", unconfirmed), seen };
  return { decision: { type: "begin", clusterId: clusterIdOf(firstMembers), firstMembers, isLate: false }, seen };
}

/**
 * Decides for a member that has old data. Only a leader of the same epoch may replace that member, because another
 * epoch may be a minority that was started with --force-new-cluster by mistake.
 */
function decideWithData(self: Self, former: FormerSelf, answers: readonly PeerAnswer[]): StartDecision {
  if (former.moved !== undefined) {
    const resumption = decideMove(former.moved, answers);
    if (resumption !== undefined) return resumption;
  }
  const members = membersAmong(answers);
  const sameEpoch = members.filter(({ report }) => isSameEpoch(report, former));
  if (former.forked) {
    // A forked member rejoins only after an operator has removed it from the cluster.
    const leaders = sameEpoch.filter(({ report }) => report.isLeader);
    const isListed = leaders.some(({ report }) => report.members.some(({ id }) => id === former.memberId));
    const isKnownRemoved = leaders.length > 0 && !isListed;
    return isKnownRemoved ? askLeader(self, leaders) : wait("forked", []);
  }
  if (sameEpoch.length === 0 && members.length > 0) return wait("other-epoch", members);
  if (sameEpoch.some(({ report }) => report.isLeader)) return askLeader(self, sameEpoch);
  return wait(former.moved === undefined ? "no-leader" : "moved", answers);
}

/** Decides when at least one peer belongs to a cluster. That rules out a new cluster, whatever the cluster's id. */
function decideInCluster(self: Self, answers: readonly MemberAnswer[]): StartDecision {
  const clusters = new Set(answers.map(({ report }) => peerClusterId(report)));
  if (clusters.size > 1) return wait("two-clusters", answers);
  // If a peer lists this member's random id, another seed has bootstrapped the cluster with this member in it.
  const listing = answers.find(({ report }) => report.members.some(({ id }) => id === self.id));
  if (listing !== undefined) {
    const { clusterId, epoch, members } = listing.report;
    const cluster = epoch === undefined ? { clusterId } : { clusterId, epoch };
    // The cluster id is derived from the initial members' ids, so other members would yield another id.
    const hasInitialMembership = clusterIdOf(members) === clusterId;
    return hasInitialMembership
      ? { type: "begin", ...cluster, firstMembers: members, isLate: true }
      : { type: "catch-up", ...cluster, members };
  }
  const { explicitToken, formerClusterId } = self;
  const isIntendedCluster = ({ report }: MemberAnswer): boolean => {
    if (report.clusterId === formerClusterId) return true;
    if (explicitToken === undefined || report.tokens === undefined) return true;
    return report.tokens.includes(explicitToken);
  };
  return answers.some(isIntendedCluster) ? askLeader(self, answers) : wait("other-token", answers);
}

/** Builds the join request for the leader among `answers`, or waits if no leader can handle it. */
function askLeader(self: Self, answers: readonly MemberAnswer[]): StartDecision {
  const leader = answers.find(({ report }) => report.isLeader);
  if (leader === undefined) return wait("no-leader", answers);
  if (!leader.report.servesJoin) return wait("leader-without-auto", [leader]);
  const { name, peerUrls, isLearner } = self;
  const { clusterId, epoch, members, voters } = leader.report;
  // Ask the leader to remove the member that has our URL. Skip an id that no process has used yet: it is about to
  // become ours, and a delayed duplicate of this request would then remove us.
  const replaces = members.find((member) => sharesUrl(member, self) && !isUnused(member, voters))?.id;
  // Naming the former id asks for its removal, which a forked member must leave to an operator.
  const formerId = self.former?.forked ? undefined : self.former?.memberId;
  let request: JoinRequest & { readonly clusterId: bigint } = { clusterId, name, peerUrls, isLearner, replaces };
  if (epoch !== undefined) request = { ...request, epoch };
  if (formerId !== undefined) request = { ...request, formerId };
  // Our previous id is the one in our data or, failing that, the one that the cluster lists at our URL.
  const previousId = formerId ?? replaces;
  const hasCorruptAlarm = leader.report.corrupt?.some((id) => id === previousId);
  const isCorrupt = self.former?.unfit === "corrupt" || hasCorruptAlarm;
  const mustLeave = isCorrupt && members.some(({ id }) => id === previousId);
  if (mustLeave) return { type: "join", leader: leader.peer, request, mustLeave };
  return { type: "join", leader: leader.peer, request };
}

/**
 * Derives a cluster's id from its initial members. Their ids are random, so a second cluster at the same URLs gets
 * another id, and the members of the two clusters reject each other.
 */
function clusterIdOf(firstMembers: readonly Pick<MemberAttributes, "id">[]): bigint {
  return firstMembers.reduce((combined, { id }) => combined ^ id, 0n);
}

function wait(cause: WaitCause, answers: readonly { readonly peer: Peer }[]): StartDecision {
  return { type: "wait", cause, peers: answers.map(({ peer }) => peer) };
}
