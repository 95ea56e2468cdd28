// The answers of peers to GET /members, as the rules of this folder see them.
import type { ClusterMember, MemberAttributes, MemberId } from "../../base/index.ts";
import type { ClusterEpoch } from "./epoch.ts";
import type { Peer } from "./peer.ts";

/** The answer of a process that has no identity. */
export interface EmptyReport {
  readonly type: "empty";
  /** The id that it has drawn. */
  readonly id: MemberId;
  /** The sorted ids of all seeds, if its last round found no trace of a cluster. Otherwise empty. */
  readonly seen: readonly MemberId[];
}

/** The answer of a member of a cluster. Earlier releases leave out the optional fields. */
export interface IdentifiedReport extends ClusterEpoch {
  readonly type: "member";
  readonly memberId?: MemberId | undefined;
  /** As far as it has applied its log. */
  readonly members: readonly ClusterMember[];
  /** Those of them that have a vote by now. */
  readonly voters: readonly MemberId[];
  readonly isLeader: boolean;
  /** It runs with `auto`. */
  readonly servesJoin: boolean;
  /** It leads, or follows a leader. */
  readonly hasLeader?: boolean | undefined;
  /** The voters that it is connected to, itself included. */
  readonly runningVoters?: number | undefined;
  readonly appliedIndex?: number | undefined;
  /** The members that a CORRUPT alarm names. */
  readonly corrupt?: readonly MemberId[] | undefined;
  /** Its --initial-cluster-token, and that of its cluster's restore. Undefined: they aren't known. */
  readonly tokens?: readonly string[] | undefined;
  /** The move with which its epoch began. */
  readonly relocation?: Relocation | undefined;
}

/** The answer of a process whose directory has moved to another address, and takes no part in its cluster yet. */
export interface MovedReport extends ClusterEpoch {
  readonly type: "moved";
  readonly mover: Mover;
  /** The voters according to the end of its log, and the position of that end. */
  readonly voters: readonly MemberId[];
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
}

export interface Mover {
  readonly id: MemberId;
  /** Random, and on its disk. Another copy of the directory draws another. */
  readonly moveId: bigint;
  /** Its peer URLs in the cluster's log, and in its flags. */
  readonly from: MemberAttributes["peerUrls"];
  readonly to: MemberAttributes["peerUrls"];
}

/** The members that have moved together. Their new URLs hold until the log has them. */
export type Relocation = readonly Mover[];

/** The answer of a member whose log has forked. It takes no part in its cluster, but has data. */
interface ForkedReport extends ClusterEpoch {
  readonly type: "forked";
  readonly memberId: MemberId;
}

export type PeerReport = EmptyReport | IdentifiedReport | MovedReport | ForkedReport;

/** One peer in one round. `report` is undefined if it didn't answer. */
export interface PeerAnswer {
  readonly peer: Peer;
  readonly isSeed: boolean;
  readonly report: PeerReport | undefined;
}

export interface MemberAnswer {
  readonly peer: Peer;
  readonly report: IdentifiedReport;
}

export function membersAmong(answers: readonly PeerAnswer[]): readonly MemberAnswer[] {
  return answers.flatMap(({ peer, report }) => (report?.type === "member" ? [{ peer, report }] : []));
}

export function hasLeader(report: IdentifiedReport): boolean {
  return report.isLeader || report.hasLeader === true;
}

export function majorityOf(voters: readonly MemberId[]): number {
  return Math.floor(voters.length / 2) + 1;
}
