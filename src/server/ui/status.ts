// The responses of GET /ui/figures, /ui/rights and /ui/leases. Types only: the page in web/ uses them, too.

/** Times are in ms on the clock of the reporting member, so only differences are meaningful. */
export interface ClusterStatus {
  /** The member that answers, by its id in hexadecimal like all ids here. */
  readonly self: string;
  /** --ui=write */
  readonly isWritable: boolean;
  /** --enable-grpc-gateway: without it the page can't read keys. */
  readonly hasGateway: boolean;
  /** Sorted by name; members without a name come last. */
  readonly members: readonly ListedMember[];
}

export interface ListedMember {
  readonly id: string;
  /** Empty until it has started. */
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** It has answered the last poll, or is connected and has never answered one. */
  readonly isUp: boolean;
  /** Its last report; absent if there was none since this member started. */
  readonly figures?: MemberReport | undefined;
  /** The age of that report. */
  readonly ageMs?: number | undefined;
}

export interface MemberReport {
  /** Now, on this member's clock. */
  readonly now: number;
  /** Distinguishes this run of the member from earlier ones. */
  readonly run: string;
  /** Its current role, term and leader. */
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
  /**
   * The changes of role, term or leader in the retained period, oldest first. The first one is the state at its
   * beginning.
   */
  readonly standings: readonly RoleChange[];
  /** When it lost or regained contact with another member in the retained period. */
  readonly links: readonly LinkChange[];
}

/** A member's role, term and leader from a moment on. */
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

/** A member's requests and disk latency in about one second. */
export interface Second {
  /** The end of the second. */
  readonly at: number;
  readonly reads: number;
  readonly writes: number;
  /** A histogram of the reads and writes, by the upper bound of their latency. It omits calls that wait by design. */
  readonly latencies: readonly (readonly [ms: number, count: number])[];
  /** The average sync of the log; absent if there was none. */
  readonly syncMs?: number;
}

/** The permissions of the requesting user. */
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
  /** An unrelated older key under the same prefix, for which the first contender waits, as etcd's lock clients do. */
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
