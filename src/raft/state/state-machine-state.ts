// The part of a replica's state (raft.ts) that holds the log, its commit and apply positions, and the membership.
import type { LogIndex, Snapshot, Term } from "../entry.ts";
import type { RaftLog } from "../log.ts";
import type { MembershipHistory } from "../membership-history.ts";

export interface StateMachineState {
  log: RaftLog;
  /** Highest index known to be committed. It never decreases while the node runs. */
  commitIndex: LogIndex;
  /** Highest index handed out in a Ready for applying. Invariant: lastApplied <= handedToApply <= commitIndex. */
  handedToApply: LogIndex;
  /** Highest index that the state machine has applied. */
  lastApplied: LogIndex;
  /** The membership in use is the last one in the log, committed or not (§6). */
  memberships: MembershipHistory;
  /** The latest snapshot, which stands for the log before firstIndex; undefined until the first compaction. */
  snapshot: Snapshot | undefined;
  /** A snapshot from the leader that the next Ready hands to the caller. */
  snapshotToPersist: Snapshot | undefined;
  /**
   * The state that `snapshotToPersist` replaced. Until the next Ready, the caller knows only this older state, and may
   * still take a snapshot of it.
   */
  replaced: Pick<StateMachineState, "log" | "memberships" | "snapshot"> | undefined;
  /** Chunks of a snapshot that is still arriving (§7). */
  incoming: IncomingSnapshot | undefined;
}

export interface IncomingSnapshot {
  /** The term of the leader that is sending the snapshot. */
  readonly term: Term;
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  readonly totalBytes: number;
  readonly chunks: Uint8Array[];
  /** Bytes received so far: the offset that is wanted next. */
  offset: number;
}
