// The decision of a member without a usable identity, as a function of one round of answers from its peers. Silence
// decides nothing.
//
// An id belongs to one data directory. Otherwise a member could vote, lose its disk, and vote again in the same term.
// So the ids of a new cluster aren't derived from the flags: each seed draws one, and stores it before it answers a
// peer. A directory that was wiped has drawn another.
//
// Problem: seeds 1, 2, 3 have drawn a, b, c. Seed 1 finds all empty, and begins the cluster {a, b, c}. Seed 3 has an
// older answer of 1. Meanwhile 2 is wiped and draws d, so 3 begins {a, d, c}. There are two clusters, and neither may
// ever get a majority.
//
// Idea: each seed also reports the ids that it saw in its last round. It begins only if all seeds report the ids that
// it sees now. Seed 1 never reports {a, d, c}, so 3 waits, finds the cluster of 1, and takes its place there. Seed 2
// finds it too, and replaces b.

import type { ClusterMember, MemberAttributes, MemberId } from "../../base/index.ts";
import { isUnused, type JoinRequest } from "./admission.ts";
import { type ClusterEpoch, isSameEpoch, peerClusterId } from "./epoch.ts";
import { decideMove, type Resumption } from "./move.ts";
import { type Peer, sharesUrl } from "./peer.ts";
import type { Unfitness } from "./repair.ts";
import { type MemberAnswer, type MovedReport, membersAmong, type PeerAnswer } from "./reports.ts";

/** The member whose data is in the directory. Its cluster hasn't removed it, as far as it knows. */
export interface FormerSelf extends ClusterEpoch {
  readonly memberId: MemberId;
  /** Undefined: the data can't be trusted, wherever it is. */
  readonly moved?: MovedReport | undefined;
  /** Its log has forked, so it never asks for its own removal. */
  readonly forked?: true | undefined;
  readonly unfit?: Unfitness | undefined;
}

/** The member that decides. */
interface Self extends Peer {
  /** The id that it has drawn. Undefined: its directory holds the data of an earlier member, so it can only join. */
  readonly id: MemberId | undefined;
  readonly isSeed: boolean;
  /** Its cluster has listed it as a learner. */
  readonly isLearner: boolean;
  /** It has run long enough for every running member of a cluster to have announced itself. */
  readonly hasListened: boolean;
  /** --initial-cluster-token, if it was given. */
  readonly explicitToken?: string | undefined;
  /** The cluster of the data in its directory. It needs no token to join that one again. */
  readonly formerClusterId?: bigint | undefined;
  readonly former?: FormerSelf | undefined;
}

export type WaitCause =
  /** These peers didn't answer, and may have data. */
  | "silent"
  /** These peers belong to different clusters. */
  | "two-clusters"
  /** These peers belong to a cluster with another token. */
  | "other-token"
  /** These peers belong to another cluster or epoch than the data in the directory. */
  | "other-epoch"
  /** The directory has moved, and neither has its cluster a leader, nor have all voters moved. */
  | "moved"
  /** The log has forked, and no leader has shown that the member was removed. */
  | "forked"
  /** These peers have a cluster, but none of them leads it. */
  | "no-leader"
  /** The leader doesn't run with `auto`. */
  | "leader-without-auto"
  /**
   * All peers are empty, and this member can't begin a cluster: it is no seed, or has the data of an earlier cluster.
   */
  | "no-cluster"
  /**
   * These seeds haven't confirmed the ids that this one sees. That takes a round, unless their lists of seeds differ.
   */
  | "unconfirmed";

export type StartDecision =
  /** Take the drawn id, as one of `firstMembers`. `isLate`: another seed has begun, and the cluster may have data. */
  | {
      readonly type: "begin";
      readonly clusterId: bigint;
      readonly epoch?: bigint | undefined;
      readonly firstMembers: readonly Pick<MemberAttributes, "id" | "peerUrls">[];
      readonly isLate: boolean;
    }
  /**
   * Take the drawn id. The cluster began with it, and has changed since, so its first members must be learned from the
   * log.
   */
  | {
      readonly type: "catch-up";
      readonly clusterId: bigint;
      readonly epoch?: bigint | undefined;
      readonly members: readonly ClusterMember[];
    }
  /** `mustLeave`: its former id keeps the cluster from writing, so that must go even if the member can't join yet. */
  | {
      readonly type: "join";
      readonly leader: Peer;
      readonly request: JoinRequest & { readonly clusterId: bigint };
      readonly mustLeave?: true;
    }
  | Resumption
  | { readonly type: "wait"; readonly cause: WaitCause; readonly peers: readonly Peer[] };

/** `answers` has every known peer but this member. `seen` is for its next EmptyReport. */
export function decideStart(
  self: Self,
  answers: readonly PeerAnswer[],
): { readonly decision: StartDecision; readonly seen: readonly MemberId[] } {
  if (self.former !== undefined) return { decision: decideWithData(self, self.former, answers), seen: [] };
  const members = membersAmong(answers);
  if (members.length > 0) return { decision: decideInCluster(self, members), seen: [] };
  const silent = answers.filter(({ report }) => report?.type !== "empty");
  if (silent.length > 0) return { decision: wait("silent", silent), seen: [] };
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
  // Two URLs that lead to one process would give it two votes.
  const seen = [...new Set(firstMembers.map((member) => member.id))].sort((a, b) => (a < b ? -1 : 1));
  if (seen.length < firstMembers.length) return { decision: wait("unconfirmed", seeds), seen: [] };
  const unconfirmed = seeds.filter(({ report }) => report.seen.join() !== seen.join());
  if (unconfirmed.length > 0) return { decision: wait("unconfirmed", unconfirmed), seen };
  return { decision: { type: "begin", clusterId: clusterIdOf(firstMembers), firstMembers, isLate: false }, seen };
}

/** Only the member's own epoch may take its data: another one may be a minority that was forced by mistake. */
function decideWithData(self: Self, former: FormerSelf, answers: readonly PeerAnswer[]): StartDecision {
  const resumption = former.moved && decideMove(former.moved, answers);
  if (resumption !== undefined) return resumption;
  const members = membersAmong(answers);
  const own = members.filter(({ report }) => isSameEpoch(report, former));
  if (former.forked) {
    const leaders = own.filter(({ report }) => report.isLeader);
    const isListed = leaders.some(({ report }) => report.members.some(({ id }) => id === former.memberId));
    return leaders.length === 0 || isListed ? wait("forked", []) : askLeader(self, leaders);
  }
  if (own.length === 0 && members.length > 0) return wait("other-epoch", members);
  if (own.some(({ report }) => report.isLeader)) return askLeader(self, own);
  return wait(former.moved === undefined ? "no-leader" : "moved", answers);
}

/** Any member forbids a new cluster, whatever its cluster's id. */
function decideInCluster(self: Self, answers: readonly MemberAnswer[]): StartDecision {
  if (new Set(answers.map(({ report }) => peerClusterId(report))).size > 1) return wait("two-clusters", answers);
  const listing = answers.find(({ report }) => report.members.some(({ id }) => id === self.id))?.report;
  if (listing !== undefined) {
    const { clusterId, epoch, members } = listing;
    const cluster = { clusterId, ...(epoch !== undefined && { epoch }) };
    return clusterIdOf(members) === clusterId
      ? { type: "begin", ...cluster, firstMembers: members, isLate: true }
      : { type: "catch-up", ...cluster, members };
  }
  const { explicitToken, formerClusterId } = self;
  const isMeant = ({ report }: MemberAnswer): boolean =>
    explicitToken === undefined ||
    report.clusterId === formerClusterId ||
    (report.tokens?.includes(explicitToken) ?? true);
  return answers.some(isMeant) ? askLeader(self, answers) : wait("other-token", answers);
}

function askLeader(self: Self, answers: readonly MemberAnswer[]): StartDecision {
  const leader = answers.find(({ report }) => report.isLeader);
  if (leader === undefined) return wait("no-leader", answers);
  if (!leader.report.servesJoin) return wait("leader-without-auto", [leader]);
  const { name, peerUrls, isLearner } = self;
  const { clusterId, epoch, members, voters } = leader.report;
  // An unused id is about to become this member's. If the request named it, a late duplicate would remove it.
  const replaces = members.find((member) => sharesUrl(member, self) && !isUnused(member, voters))?.id;
  const formerId = self.former?.forked ? undefined : self.former?.memberId;
  const optional = { ...(epoch !== undefined && { epoch }), ...(formerId !== undefined && { formerId }) };
  const request = { clusterId, name, peerUrls, isLearner, replaces, ...optional };
  const usedId = formerId ?? replaces;
  const isCorrupt = self.former?.unfit === "corrupt" || leader.report.corrupt?.some((id) => id === usedId);
  const mustLeave = isCorrupt && members.some(({ id }) => id === usedId);
  return { type: "join", leader: leader.peer, request, ...(mustLeave && { mustLeave }) };
}

/**
 * The ids are random, so a cluster that begins again at the same URLs gets another id, and the members of the two
 * refuse each other.
 */
function clusterIdOf(firstMembers: readonly Pick<MemberAttributes, "id">[]): bigint {
  return firstMembers.reduce((sum, { id }) => sum ^ id, 0n);
}

function wait(cause: WaitCause, answers: readonly { readonly peer: Peer }[]): StartDecision {
  return { type: "wait", cause, peers: answers.map(({ peer }) => peer) };
}
