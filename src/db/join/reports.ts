// The reports that peers give about themselves in response to GET /members. A starting member polls its peers in
// rounds, and decides from these reports. A "seed" is a member that is listed in --initial-cluster.
import type { ClusterMember, MemberAttributes, MemberId } from "../../base/index.ts";
import type { ClusterEpoch } from "./epoch.ts";
import type { LogReport } from "./missing-entries.ts";
import type { Peer } from "./peer.ts";

/** The report of a process with an empty data directory. */
export interface EmptyReport {
  readonly type: "empty";
  /** The random id that the process will use if it bootstraps a cluster. */
  readonly id: MemberId;
  /**
   * The sorted ids of all seeds, if the process found all its peers empty in its last round. Otherwise an empty list.
   */
  readonly seen: readonly MemberId[];
}

/** The report of a cluster member. */
export interface IdentifiedReport extends ClusterEpoch, LogReport {
  readonly type: "member";
  readonly memberId?: MemberId | undefined;
  /** The membership as of the peer's applied index. */
  readonly members: readonly ClusterMember[];
  /** The members that are currently voters. */
  readonly voters: readonly MemberId[];
  readonly isLeader: boolean;
  /** Whether the peer handles join requests, which requires --initial-cluster-state=auto. */
  readonly servesJoin: boolean;
  /** Whether the peer is the leader, or is connected to it. */
  readonly hasLeader: boolean;
  readonly appliedIndex: number;
  /** The members that a CORRUPT alarm names. */
  readonly corrupt?: readonly MemberId[] | undefined;
  /**
   * The peer's --initial-cluster-token and, if its cluster was restored from a backup, the token of that restore.
   * Undefined if the tokens aren't known.
   */
  readonly tokens?: readonly string[] | undefined;
  /** The address changes that began the peer's epoch, if any (move.ts). */
  readonly relocation?: Relocation | undefined;
}

/**
 * The report of a process whose data directory has moved to another address, and that hasn't rejoined yet (move.ts).
 */
export interface MovedReport extends ClusterEpoch {
  readonly type: "moved";
  readonly mover: Mover;
  /** The voters according to the latest membership in the peer's log. */
  readonly voters: readonly MemberId[];
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
}

/** The address change of one member. */
export interface Mover {
  readonly id: MemberId;
  /** A random id for this move, stored in the data directory. It tells apart copies of the same directory. */
  readonly moveId: bigint;
  /** The old peer URLs, from the cluster's log. */
  readonly from: MemberAttributes["peerUrls"];
  /** The new peer URLs, from the member's flags. */
  readonly to: MemberAttributes["peerUrls"];
}

/** The members that have moved together. Their new URLs override the membership until the log records them. */
export type Relocation = readonly Mover[];

/** The report of a member whose committed log has diverged from its cluster's. It has data, but doesn't participate. */
interface ForkedReport extends ClusterEpoch {
  readonly type: "forked";
  readonly memberId: MemberId;
}

export type PeerReport = EmptyReport | IdentifiedReport | MovedReport | ForkedReport;

/** The result of polling one peer. `report` is undefined if the peer didn't respond. */
export interface PeerAnswer {
  readonly peer: Peer;
  readonly isSeed: boolean;
  readonly report: PeerReport | undefined;
}

export interface MemberAnswer {
  readonly peer: Peer;
  readonly report: IdentifiedReport;
}

/** Selects the responses of peers that are active members of a cluster. */
export function membersAmong(answers: readonly PeerAnswer[]): readonly MemberAnswer[] {
  return answers.flatMap(({ peer, report }) => (report?.type === "member" ? [{ peer, report }] : []));
}

export function majorityOf(voters: readonly MemberId[]): number {
  return Math.floor(voters.length / 2) + 1;
}
