// The types that describe a cluster to its members and clients.

/** A member's id: 64 bits, unsigned. */
export type MemberId = bigint;

/** A member's metadata, excluding its voting status. */
export interface MemberAttributes {
  readonly id: MemberId;
  /** The name and the client URLs are empty until the member has started and published its attributes. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface ClusterMember extends MemberAttributes {
  readonly isLearner: boolean;
}

export type AlarmType = "nospace" | "corrupt";

/** A "nospace" alarm rejects puts and lease grants. A "corrupt" alarm rejects all changes to keys. */
export interface Alarm {
  readonly memberId: MemberId;
  readonly type: AlarmType;
}
