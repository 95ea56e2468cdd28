// The messages between replicas: one discriminated union, named as in the Raft paper and dissertation.
import type { Entry, LogIndex, NodeId, Term } from "./entry.ts";
import type { Membership } from "./membership.ts";

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * The sender's currentTerm. A PreVote, and a response that grants it, carry the term of the future election instead.
   */
  readonly term: Term;
}

/** Fields that a follower echoes in its response. They prove that it still followed the leader after that time. */
export interface LeadershipProof {
  /** The leader's monotonic clock when it sent the message, ms; only the leader interprets it. */
  readonly sentAt: number;
  /** The number of the leader's latest batch of linearizable reads. A quorum that echoes it confirms that batch. */
  readonly round: number;
}

/** "Would you vote for me in this term?" Changes no state (dissertation §9.6). */
export interface PreVote extends Envelope {
  readonly type: "PreVote";
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
}
export interface PreVoteResponse extends Envelope {
  readonly type: "PreVoteResponse";
  readonly voteGranted: boolean;
}

/** A candidate's request for a vote (§5.2). */
export interface RequestVote extends Envelope {
  readonly type: "RequestVote";
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  /**
   * The leader asked for this election, so nodes may vote even if they have just heard from it (dissertation §3.10).
   */
  readonly leadershipTransfer: boolean;
}
export interface RequestVoteResponse extends Envelope {
  readonly type: "RequestVoteResponse";
  readonly voteGranted: boolean;
}

/** "Start an election now": the leader transfers leadership (dissertation §3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: "TimeoutNow";
}

/** Replicates log entries (§5.3). Without entries it is a heartbeat. */
export interface AppendEntries extends Envelope, LeadershipProof {
  readonly type: "AppendEntries";
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly entries: readonly Entry[];
  readonly leaderCommit: LogIndex;
  /** False on a heartbeat that needs no acknowledgement. A follower that rejects the message responds anyway. */
  readonly replyWanted: boolean;
  /**
   * A hint for a stream transport: this message depends on no entries in flight, and should not queue behind them. The
   * receiver ignores this field.
   */
  readonly mayOvertake?: true;
}
export interface AppendEntriesResponse extends Envelope, LeadershipProof {
  readonly type: "AppendEntriesResponse";
  readonly success: boolean;
  /**
   * On success, the last index that matches the leader's log and is durable on the follower. On rejection, the rejected
   * prevLogIndex. All logs match at index 0, so a rejection with 0 means that the request had an older term.
   */
  readonly matchIndex: LogIndex;
  /**
   * On rejection, the last index at which the logs could still match, and the follower's term there (fast backtracking,
   * §5.3). Ordinarily it is at most the rejected prevLogIndex. A higher value is reserved for reporting that the
   * leader's log contradicts the follower's committed entries.
   */
  readonly conflictIndex: LogIndex;
  readonly conflictTerm: Term;
}

/** §7: one chunk of a snapshot. */
export interface InstallSnapshot extends Envelope, LeadershipProof {
  readonly type: "InstallSnapshot";
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  readonly membership: Membership;
  /** Where `chunk` belongs in the snapshot's bytes. */
  readonly offset: number;
  readonly chunk: Uint8Array;
  readonly totalBytes: number;
}
export interface InstallSnapshotResponse extends Envelope, LeadershipProof {
  readonly type: "InstallSnapshotResponse";
  readonly lastIncludedIndex: LogIndex;
  /** The offset that the follower wants next. */
  readonly nextOffset: number;
  /** True if the follower needs no more chunks, because it has installed the snapshot or already had its entries. */
  readonly done: boolean;
  /** If `done`, the index up to which the follower's log matches the leader's. Otherwise 0. */
  readonly matchIndex: LogIndex;
}

/** A follower asks the leader for a read index on behalf of its own clients (dissertation §6.4). */
export interface ReadIndexRequest extends Envelope {
  readonly type: "ReadIndexRequest";
  readonly context: string;
}
export interface ReadIndexResponse extends Envelope {
  readonly type: "ReadIndexResponse";
  readonly context: string;
  readonly readIndex: LogIndex;
}

export type ElectionMessage = PreVote | PreVoteResponse | RequestVote | RequestVoteResponse | TimeoutNow;
export type AppendEntriesMessage = AppendEntries | AppendEntriesResponse;
export type InstallSnapshotMessage = InstallSnapshot | InstallSnapshotResponse;
export type ReadIndexMessage = ReadIndexRequest | ReadIndexResponse;

/** Every message between replicas. */
export type Message = ElectionMessage | AppendEntriesMessage | InstallSnapshotMessage | ReadIndexMessage;
