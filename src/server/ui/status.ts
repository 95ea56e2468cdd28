// The responses of GET /ui/figures, /ui/rights and /ui/leases. Types only: the page in web/ uses them, too.

/** Times are in ms on the clock of the reporting member, so only differences are meaningful. */
export interface ClusterStatus {
  /** The ID of the responding member. All IDs in these types are hexadecimal. */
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
  /** Empty until the member has started. */
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Whether the member responded to the last poll, or is connected but has never sent a report. */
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
  /** The index of the last log entry, which may be uncommitted. */
  readonly lastIndex: number;
  readonly revision: number;
  /** Revisions before this one have been compacted. */
  readonly compactRevision: number;
  readonly keys: number;
  readonly databaseBytes: number;
  /** The storage quota, or 0 if there is none. */
  readonly quotaBytes: number;
  /** The active alarms: "nospace" or "corrupt". */
  readonly alarms: readonly string[];
  /** Per-second samples, oldest first. Limited to the requested number and the retention period. */
  readonly seconds: readonly ActivitySample[];
  /**
   * The changes of role, term or leader in the retained period, oldest first. The first one is the state at its
   * beginning.
   */
  readonly standings: readonly RoleChange[];
  /** When it lost or regained contact with another member in the retained period. */
  readonly links: readonly LinkChange[];
}

/** A change of a member's role, term or leader. */
export interface RoleChange {
  readonly at: number;
  readonly role: "leader" | "follower" | "candidate" | "pre-candidate" | "learner";
  readonly term: number;
  /** The leader's ID, if known. */
  readonly leader?: string | undefined;
  /** When the previous leader's last message arrived. A member follows a leader that hangs for an election timeout. */
  readonly leaderHeardAt?: number | undefined;
}

export interface LinkChange {
  readonly at: number;
  readonly member: string;
  readonly isConnected: boolean;
}

/** A member's requests and disk latency in about one second. */
export interface ActivitySample {
  /** The end of the second. */
  readonly at: number;
  readonly reads: number;
  readonly writes: number;
  /** A histogram of the reads and writes, by the upper bound of their latency. It omits calls that wait by design. */
  readonly latencies: readonly (readonly [ms: number, count: number])[];
  /** The mean WAL sync latency. Absent if there was no sync. */
  readonly syncMs?: number;
}

/** The permissions of the requesting user. */
export interface Rights {
  /** Whether the user has all permissions, in which case the lists are empty. Also true if authentication is off. */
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
  /** False if no quorum has confirmed this member's state, so that the data may be stale. */
  readonly isCurrent: boolean;
  /** Whether the user lacks access to some keys, so that the counts may be incomplete. */
  readonly isRestricted: boolean;
  /** The number of locks and elections. */
  readonly contestCount: number;
  /** The locks and elections with the longest queues, sorted by name. */
  readonly contests: readonly LockOrElection[];
  readonly leaseCount: number;
  /** The first leases according to `order`. */
  readonly leases: readonly ListedLease[];
  /** The sort order. "ttl" sorts by granted TTL, and is used if the leader did not report expiry times. */
  readonly order: "expiry" | "ttl";
  /** The TTLs that the leader reported, by lease ID. */
  readonly times: Readonly<Record<string, { readonly remainingSeconds: number; readonly grantedSeconds: number }>>;
}

/** A lock or an election. It has either a holder or `blockedBy`. */
export interface LockOrElection {
  readonly name: Excerpt;
  readonly waiting: number;
  /** The first of the waiting clients, in the order in which they will acquire the lock. */
  readonly waiters: readonly Contender[];
  readonly holder?: Contender;
  /** An unrelated older key under the same prefix, for which the first contender waits, as etcd's lock clients do. */
  readonly blockedBy?: Excerpt;
}

/** A client that holds a lock or waits for it: its lease, and the value of its key. */
export interface Contender {
  readonly lease: string;
  readonly value: Excerpt;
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
