// Ready: a node's pending effects, as data. The shell, which is the code that hosts the node and does its I/O, executes
// them in the stated order.
import type { Entry, HardState, LogIndex, NodeId, Snapshot } from "./entry.ts";
import type { Message } from "./messages.ts";
import type { Role } from "./state/node-state.ts";

/**
 * Permits a linearizable read. Once the committed entries of the same Ready are applied, the state machine has reached
 * `readIndex`, and the read can be served from it.
 */
export interface ReadState {
  /** The context that was given to readIndex. */
  readonly context: string;
  readonly readIndex: LogIndex;
}

/**
 * All outstanding work of a node. The shell must, in this order:
 * 1. send `messages`, which don't depend on step 2 and may be sent concurrently with it;
 * 2. make `snapshot` (replacing the whole log), `entries` (replacing whatever stood from the first one's index on) and
 *    `hardState` durable, together and in this order;
 * 3. send `messagesAfterPersist`, such as votes and acknowledgements, which are only true once step 2 is done;
 * 4. load `snapshot` into the state machine, apply `committedEntries` in order, then serve `readStates`;
 * 5. call `advance(ready)`.
 * Several Readys may be in progress. Each step must handle them in the order in which `ready()` returned them.
 */
export interface Ready {
  /** The sequence number of this Ready, starting at 1. Readys must be advanced in this order. */
  readonly number: number;
  /** The node's role and known leader when this Ready is handed out. A change of either is enough to cause a Ready. */
  readonly role: Role;
  readonly leader: NodeId | undefined;
  readonly messages: readonly Message[];
  readonly snapshot: Snapshot | undefined;
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
  /**
   * Whether the write needs an fsync. A new commit index alone doesn't, because no message relies on its durability.
   */
  readonly mustSync: boolean;
  readonly messagesAfterPersist: readonly Message[];
  readonly committedEntries: readonly Entry[];
  readonly readStates: readonly ReadState[];
}

/** The state that must be durable at the sender before a message may leave. */
export interface DurabilityPromise {
  /** The sender's durable currentTerm must be at least this. */
  readonly term: number;
  /** In that term, the durable vote must be this. */
  readonly votedFor?: string;
  /** The durable log (or snapshot) must reach this index. */
  readonly lastIndex?: LogIndex;
}

/**
 * Returns the state that the sender must have persisted before it sends `message`, or undefined if there is no such
 * requirement. Simulators and assertions use it to check the shell.
 */
export function durabilityPromisedBy(message: Message): DurabilityPromise | undefined {
  const { term } = message;
  switch (message.type) {
    case "RequestVote":
      return { term, votedFor: message.from, lastIndex: message.lastLogIndex };
    case "RequestVoteResponse":
      return message.voteGranted ? { term, votedFor: message.to } : { term };
    case "AppendEntriesResponse":
      return message.success ? { term, lastIndex: message.matchIndex } : { term };
    case "InstallSnapshotResponse":
      return message.done ? { term, lastIndex: message.matchIndex } : { term };
    case "AppendEntries":
    case "InstallSnapshot":
    case "TimeoutNow":
    case "ReadIndexResponse":
      return { term };
    case "PreVote":
    case "PreVoteResponse":
    case "ReadIndexRequest":
      return undefined;
  }
}
