// The effects of a replica: data that describes the I/O to perform and the results to deliver. The replica's components
// write effects to the outbox, and the host takes them once per turn (event loop iteration).
import type { NodeId, Term } from "../../raft/index.ts";
import type { Work } from "../wal/index.ts";
import type { LeaseOutcome, ProposalOutcome, ReadOutcome } from "./outcome.ts";
import type { PeerMessage } from "./peer-message.ts";

/**
 * The effects of one turn, which may be performed in any order. Responses for `outcomes` and `reads` must be built
 * before the next event, while the store is unchanged. At most one `append` and one `background` are in flight at a
 * time.
 */
export interface Effects extends Readonly<Omit<ReplicaOutbox, "take">>, TurnEffects {}

/** The effects that a replica determines at the end of a turn. */
interface TurnEffects {
  /** A write to the log. Perform its disk operations, then call Replica.appendDone. */
  readonly append: Work | undefined;
  /** Other disk work. Perform its operations concurrently with appends, then call Replica.backgroundDone. */
  readonly background: Work | undefined;
  /** Set if the leader or the term that this replica knows has changed: see Replica.leader. */
  readonly leaderChange: { readonly leader: NodeId | undefined; readonly term: Term } | undefined;
  /** This member was removed from the cluster, and must stop. */
  readonly removed: boolean;
  /** Replica.maintain has work: call it when no events are pending. */
  readonly maintenanceDue: boolean;
}

const NO_TURN_EFFECTS: TurnEffects = {
  append: undefined,
  background: undefined,
  leaderChange: undefined,
  removed: false,
  maintenanceDue: false,
};

/** The effects collected since the last turn. */
export class ReplicaOutbox {
  /** The messages to send now. They may be lost, duplicated, delayed and reordered. */
  messages: PeerMessage[] = [];
  outcomes: ProposalOutcome[] = [];
  reads: ReadOutcome[] = [];
  leases: LeaseOutcome[] = [];
  /** Members or their addresses have changed: see Replica.members. */
  membersChanged = false;
  /** An alarm was activated or deactivated: see Replica.alarms. */
  alarmsChanged = false;
  /** A command was applied, or watchers caught up: watch streams may hold responses. */
  watchersHaveResponses = false;
  /** A store received from the leader replaced the store. */
  storeReplaced = false;
  /** A compaction scan has finished. */
  compacted = false;

  /** Returns the collected effects together with the given ones, and empties the outbox. */
  take({ append, background, leaderChange, removed, maintenanceDue } = NO_TURN_EFFECTS): Effects {
    // The fields are copied individually, because this runs in every turn and a spread takes several times as long.
    const { messages, outcomes, reads, leases } = this;
    const { membersChanged, alarmsChanged, watchersHaveResponses, storeReplaced, compacted } = this;
    this.messages = [];
    this.outcomes = [];
    this.reads = [];
    this.leases = [];
    this.membersChanged = false;
    this.alarmsChanged = false;
    this.watchersHaveResponses = false;
    this.storeReplaced = false;
    this.compacted = false;
    return {
      messages,
      outcomes,
      reads,
      leases,
      membersChanged,
      alarmsChanged,
      watchersHaveResponses,
      storeReplaced,
      compacted,
      append,
      background,
      leaderChange,
      removed,
      maintenanceDue,
    };
  }
}
