// The view of a replica that the invariants work on.

import type { Batch } from "../../../db/wal/index.ts";
import type { HardState, LogIndex, Membership, Message, RaftNode, Role, Snapshot, Term } from "../../../raft/index.ts";
import type { LogImage } from "./log-image.ts";

/** An input of a node. */
export type NodeInput =
  | { readonly type: "tick" | "advance" | "propose" | "read" | "membership" | "transfer" | "campaign" | "death" }
  /** A learner may have lost its disk, so its acknowledgements no longer count. */
  | { readonly type: "learner-restarted"; readonly id: string }
  | { readonly type: "message"; readonly message: Message };

/** The state that is known to be synced to disk. */
export interface SyncedState {
  hardState: HardState | undefined;
  snapshot: Snapshot | undefined;
  log: LogImage;
  /** The write in progress. A crash keeps all of it or none. */
  writing: readonly Batch[];
}

/** The state of a node before its latest input. The invariants compare it with the current one. */
export interface ObservedState {
  role: Role;
  term: Term;
  votedFor: string | undefined;
  leader: string | undefined;
  commitIndex: LogIndex;
  lastIndex: LogIndex;
  lastApplied: LogIndex;
  electionElapsedTicks: number;
  membership: Membership;
}

/** A running node, and the observations of it since its process started. */
export interface ObservedNode {
  readonly node: RaftNode;
  readonly lastState: ObservedState;
  /** The node's log, reconstructed from the Readys that the node has produced. */
  readonly readyLog: LogImage;
  /** The node's term at its last Ready if it was the leader then, and otherwise undefined. */
  leaderTerm: Term | undefined;
  /** The last committed index that a Ready has delivered. */
  readyCommitIndex: LogIndex;
  inputsSinceReady: number;
}

export interface WatchedReplica {
  readonly id: string;
  readonly number: number;
  readonly durable: SyncedState;
  /** Undefined while the process is down. */
  readonly running: ObservedNode | undefined;
  /** The node of the previous process. */
  readonly previous: ObservedNode | undefined;
}

/** Starts observing the node of a new process. */
export function observeNode(node: RaftNode, { log }: SyncedState, appliedIndex: LogIndex): ObservedNode {
  return {
    node,
    lastState: {
      role: "follower",
      term: node.term,
      votedFor: node.votedFor,
      leader: undefined,
      commitIndex: node.commitIndex,
      lastIndex: node.lastIndex,
      lastApplied: node.lastApplied,
      electionElapsedTicks: 0,
      membership: node.membership,
    },
    readyLog: log.copy(),
    leaderTerm: undefined,
    readyCommitIndex: appliedIndex,
    inputsSinceReady: 0,
  };
}
