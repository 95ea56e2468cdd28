// The answers to GET /ui/figures, /ui/rights and /ui/leases. Types only: the page in web/ uses them, too.

/** Times are in ms on the clock of the member that tells them: only differences count. */
export interface ClusterStatus {
  /** The member that answers, by its id in hexadecimal like all ids here. */
  readonly self: string;
  /** --ui=write */
  readonly isWritable: boolean;
  /** --enable-grpc-gateway: without it the page can't read keys. */
  readonly hasGateway: boolean;
  /** In the order of their names; last those without one. */
  readonly members: readonly ListedMember[];
}

export interface ListedMember {
  readonly id: string;
  /** Empty until it has started. */
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** It has answered the last question, or is connected and has never answered any. */
  readonly isUp: boolean;
  /** Its last answer; absent if there was none since this member started. */
  readonly figures?: MemberReport | undefined;
  /** How old that is. */
  readonly ageMs?: number | undefined;
}

export interface MemberReport {
  /** Now, on this member's clock. */
  readonly now: number;
  /** Distinguishes this run of the member from earlier ones. */
  readonly run: string;
  /** What it is now. */
  readonly standing: RoleChange;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Of the log, committed or not. */
  readonly lastIndex: number;
  readonly revision: number;
  /** Earlier revisions are gone. */
  readonly compactRevision: number;
  readonly keys: number;
  readonly databaseBytes: number;
  /** 0: no quota. */
  readonly quotaBytes: number;
  /** "nospace", "corrupt". */
  readonly alarms: readonly string[];
  /** The last seconds, oldest first; as many as were asked for, and no more than the member keeps. */
  readonly seconds: readonly Second[];
  /** When its standing changed within the kept time, oldest first. The first one is how the kept time began. */
  readonly standings: readonly RoleChange[];
  /** When it lost or found another member within the kept time. */
  readonly links: readonly LinkChange[];
}

/** A member's part in Raft from a moment on. */
export interface RoleChange {
  readonly at: number;
  readonly role: "leader" | "follower" | "candidate" | "pre-candidate" | "learner";
  readonly term: number;
  /** The leader that it knows. */
  readonly leader?: string | undefined;
}

export interface LinkChange {
  readonly at: number;
  readonly member: string;
  readonly isConnected: boolean;
}

/** What a member has done for clients in about a second, and how fast its disk was. */
export interface Second {
  /** The end of the second. */
  readonly at: number;
  readonly reads: number;
  readonly writes: number;
  /** How many reads and writes took up to so many ms. */
  readonly latencies: readonly (readonly [ms: number, count: number])[];
  /** The average sync of the log; absent if there was none. */
  readonly syncMs?: number;
}

/** The permissions of the user who asks. */
export interface Rights {
  /** It may do everything, and the lists are empty. Also true while authentication is off. */
  readonly isRoot: boolean;
  /** Sorted and disjoint. */
  readonly read: readonly KeySpan[];
  readonly write: readonly KeySpan[];
}

/** Keys have one character per byte. `end` is excluded; U+FFFF is above all keys. */
export interface KeySpan {
  readonly from: string;
  readonly end: string;
}

/** The counts cover all leases that the user may see; the lists are bounded. */
export interface LeaseOverview {
  /** False: no majority has confirmed this member's state, which may be old. */
  readonly isCurrent: boolean;
  /** The user may not read all keys, so there may be more than is counted. */
  readonly isRestricted: boolean;
  readonly contestCount: number;
  /** Those with the longest queues, by name. */
  readonly contests: readonly Contest[];
  readonly leaseCount: number;
  /** The first ones in `order`. */
  readonly leases: readonly ListedLease[];
  /** "ttl": by the granted TTL, because the leader did not report the expiries. */
  readonly order: "expiry" | "ttl";
  /** By lease, as far as the leader has answered. */
  readonly times: Readonly<Record<string, { readonly remainingSeconds: number; readonly grantedSeconds: number }>>;
}

/** A lock or an election. It has either a holder or `blockedBy`. */
export interface Contest {
  readonly name: Excerpt;
  readonly waiting: number;
  readonly holder?: { readonly lease: string; readonly value: Excerpt };
  /** An older key under the same prefix that is no entrant. All entrants wait until it is deleted. */
  readonly blockedBy?: Excerpt;
}

export interface ListedLease {
  readonly id: string;
  /** How many keys are attached, and the first of them. */
  readonly keys: number;
  readonly key?: Excerpt;
}

/** A key or value, or its beginning, with one character per byte. */
export interface Excerpt {
  readonly bytes: string;
  readonly isCut: boolean;
}
