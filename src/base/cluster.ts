// The types that describe a cluster to its members and clients.

/** A member's id: 64 bits, unsigned. */
export type MemberId = bigint;

/** What the cluster knows about one of its members besides its vote. */
export interface MemberAttributes {
  readonly id: MemberId;
  /** Empty until the member has started and published itself, and so are its client URLs. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface ClusterMember extends MemberAttributes {
  readonly isLearner: boolean;
}

export type AlarmType = "nospace" | "corrupt";

/** "nospace": puts and grants are refused. "corrupt": everything that changes keys is refused. */
export interface Alarm {
  readonly memberId: MemberId;
  readonly type: AlarmType;
}
