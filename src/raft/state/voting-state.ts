// The part of a replica's state (raft.ts) that holds the current term and its election.
import type { LogIndex, NodeId, Term } from "../entry.ts";
import type { PreVote } from "../messages.ts";

/** How an election begins: with a pre-election, or immediately because the leader transfers leadership. */
export type ElectionStart = "pre-vote" | "transfer";

/** The index of a committed entry. `term` is that entry's term, or a lower one if the leader has not revealed it. */
export interface KnownCommit {
  readonly index: LogIndex;
  readonly term: Term;
}

export interface VotingState {
  /** The latest term seen. It only grows, and is persisted before any response that carries it (Figure 2). */
  currentTerm: Term;
  /**
   * The candidate that this node voted for in currentTerm; changes at most once per term, and is durable before the
   * vote is sent (Figure 2).
   */
  votedFor: NodeId | undefined;
  /** The leader of currentTerm as far as known. */
  leader: NodeId | undefined;
  /** Whether each voter that has responded granted its vote or pre-vote. Empty unless this node is campaigning. */
  readonly votesReceived: Map<NodeId, boolean>;
  /**
   * The latest PreVote that this node ignored because it had recently heard from a leader, and its arrival time (ms).
   * The node responds to it if that leader turns out to be dead (leader-death.ts).
   */
  heldPreVote: { readonly message: PreVote; readonly at: number } | undefined;
  /** How this node's latest election began. */
  electionStart: ElectionStart;
  /** The latest term that has been persisted. A candidate counts its own vote only once this equals currentTerm. */
  durableTerm: Term;
  /** The latest commit that a leader has shown while this log did not match. No shorter log gets this node's vote. */
  knownCommit: KnownCommit | undefined;
}
