// The state of the replica (Figure 2 of the paper), in four groups. One process is one replica.
//
// Everything is in memory, so a replica must not be restarted. To allow that, the paper writes the three fields that
// are marked "persistent" to disk, before it sends a message that depends on them.
import type { ClientRequest, Entry, Id } from "./messages.ts";

const [port, id, ...peers] = process.argv.slice(2);
if (id === undefined || peers.length === 0) {
  console.error("usage: node main.ts <UDP port> <own id> <other ids...>");
  process.exit(2);
}

interface NodeState {
  readonly id: Id;
  /** The other replicas, whether they are alive or not. */
  readonly peers: readonly Id[];
  /** The UDP port of the runner, which delivers all messages. */
  readonly runnerPort: number;
  role: "follower" | "candidate" | "leader";
  /** The time at which the timer is due. */
  timeoutAtMs: number;
  /** Requests that wait until a leader is known. */
  readonly heldRequests: ClientRequest[];
  /** Requests that this replica appended as a leader, and hasn't applied yet, by MID. They outlast its leadership. */
  readonly pendingRequests: Map<string, Required<Entry>>;
}

interface VotingState {
  /** The highest term that this replica has seen. Persistent. */
  currentTerm: number;
  /** The candidate that got this replica's vote in the current term. Persistent. */
  votedFor: Id | undefined;
  /** The leader of the current term, once it is known. */
  leader: Id | undefined;
  /** The replicas that voted for this one in its latest election. */
  votes: Set<Id>;
}

interface StateMachine {
  /** Entries begin at index 1. A placeholder at 0 gives the first one a predecessor that all logs share. Persistent. */
  readonly log: Entry[];
  /** The entries up to this index are committed: every future leader has them. It never decreases. */
  commitIndex: number;
  /** The entries up to this index have been executed on the store. It follows commitIndex. */
  lastApplied: number;
  readonly store: Map<string, string>;
}

/** The leader's view of one follower. Invariant: matchIndex < nextIndex. */
export interface Follower {
  readonly id: Id;
  /** The index of the next entry to send. It starts as a guess, and decreases when the follower rejects an append. */
  nextIndex: number;
  /** The follower has confirmed that its log equals the leader's up to this index. It never decreases. */
  matchIndex: number;
}

export const node: NodeState = {
  id,
  peers,
  runnerPort: Number(port),
  role: "follower",
  timeoutAtMs: 0,
  heldRequests: [],
  pendingRequests: new Map(),
};

export const voting: VotingState = { currentTerm: 0, votedFor: undefined, leader: undefined, votes: new Set() };

export const stateMachine: StateMachine = { log: [{ term: 0 }], commitIndex: 0, lastApplied: 0, store: new Map() };

/** The leader's view of each follower. Empty unless this replica is the leader. */
export const leaderView = new Map<Id, Follower>();

export function lastIndex(): number {
  return stateMachine.log.length - 1;
}

/** The term of the entry at an index. Beyond the end of the log it is -1, which equals no term. */
export function termAt(index: number): number {
  return stateMachine.log[index]?.term ?? -1;
}

/** Whether `count` replicas are more than half of the whole cluster. Any two majorities have a replica in common. */
export function isMajority(count: number): boolean {
  return count > (node.peers.length + 1) / 2;
}
