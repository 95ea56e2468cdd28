// What happened in a simulated run, according to the simulator. All lists are in chronological order.
import assert from "node:assert/strict";
import type { PeerMessage } from "../../../../src/db/replica/index.ts";
import type { OperationOutcome } from "../../../../src/lab/simulator/clients/client.ts";
import type { ClientResponse } from "../../../../src/lab/simulator/clients/client-messages.ts";
import { isQuorumOf, type OperationRequest } from "../../../../src/lab/simulator/index.ts";
import type { LogImage } from "../../../../src/lab/simulator/invariants/log-image.ts";
import type { Membership, Message, Role } from "../../../../src/raft/index.ts";

/** The number of a trace event, and its time in ms. */
export interface Moment {
  readonly event: number;
  readonly at: number;
}

/** The state of a node from a moment on. */
export interface NodeState extends Moment {
  readonly id: string;
  readonly role: Role | "down";
  readonly term: number;
  readonly leader: string | undefined;
  readonly membership: Membership;
  readonly commitIndex: number;
  /** The message that caused the change, or the type of another input. */
  readonly input: Message | string;
}

export interface EntryId {
  readonly index: number;
  readonly term: number;
}

export interface Operation extends Moment {
  readonly id: number;
  readonly client: string;
  readonly request: OperationRequest;
  readonly attempts: (Moment & { readonly to: string; isLost?: boolean })[];
  readonly responses: (Moment & { readonly from: string; readonly message: ClientResponse; arrivedEvent?: number })[];
  returned?: Moment & { readonly outcome: OperationOutcome };
}

type OfNode<Fields = unknown> = Moment & { readonly id: string } & Fields;

export class Facts {
  readonly states: NodeState[] = [];
  /** The expired election timers. */
  readonly timeouts: OfNode[] = [];
  readonly sends: (Moment & { readonly from: string; readonly message: PeerMessage })[] = [];
  /** The messages that reached a running or paused node. */
  readonly arrivals: Facts["sends"] = [];
  readonly pauses: { readonly id: string; readonly from: number; to: number }[] = [];
  /** The links that are cut from each time on, such as "n1>n2". */
  readonly cuts: (Moment & { readonly links: readonly string[] })[] = [];
  /** The logs in memory, and on disk. */
  readonly logs: OfNode<{ readonly log: LogImage }>[] = [];
  readonly disks: OfNode<{ readonly log: LogImage }>[] = [];
  /** The creation of each entry, keyed by "index@term". */
  readonly entries = new Map<string, OfNode<EntryId & { readonly operation: number | undefined }>>();
  /** The commit of index i is at position i - 1. */
  readonly commits: (Moment & EntryId)[] = [];
  readonly operations = new Map<number, Operation>();
  #victories: readonly NodeState[] | undefined;

  /** The first state of each leadership. Read it only after the run. */
  get victories(): readonly NodeState[] {
    const terms = new Set<number>();
    this.#victories ??= this.states.filter(
      ({ role, term }) => role === "leader" && !terms.has(term) && terms.add(term),
    );
    return this.#victories;
  }

  /** The state of a node after an event. */
  state(node: string, event: number): NodeState {
    const state = this.states.findLast(({ id, event: since }) => id === node && since <= event);
    assert.ok(state, `${node} has not started`);
    return state;
  }

  /** The states of all started nodes after an event. */
  statesAfter(event: number): readonly NodeState[] {
    return [...new Map(this.states.filter((each) => each.event <= event).map((each) => [each.id, each])).values()];
  }

  /** The state with which a leadership ended, if that happened up to an event. */
  endOf(victory: NodeState, until: number): NodeState | undefined {
    return this.states.find(
      ({ id, event, role }) => id === victory.id && event > victory.event && event <= until && role !== "leader",
    );
  }

  pauseOf(node: string, at: number): Facts["pauses"][number] | undefined {
    return this.pauses.find(({ id, from, to }) => id === node && from <= at && at < to);
  }

  /** Whether a node has started, and is neither down nor paused. */
  isRunning(node: string, { event, at }: Moment): boolean {
    const state = this.states.findLast(({ id, event: since }) => id === node && since <= event);
    return state !== undefined && state.role !== "down" && this.pauseOf(node, at) === undefined;
  }

  /** Whether the links between two nodes work in both directions, after all events of a time or only those before `event`. */
  areConnected(one: string, other: string, at: number, event = Number.POSITIVE_INFINITY): boolean {
    const { links = [] } = this.cuts.findLast((cut) => cut.at <= at && cut.event < event) ?? {};
    return !links.includes(`${one}>${other}`) && !links.includes(`${other}>${one}`);
  }

  /** Whether a node cannot exchange messages with a quorum. */
  isCutOff(node: string, membership: Membership, at: number, event?: number): boolean {
    return !isQuorumOf(
      membership,
      new Set(votersOf(membership).filter((id) => this.areConnected(node, id, at, event))),
    );
  }

  /** The configuration of the leader with the highest term up to an event, or else the initial one. */
  membershipAfter(until: number): Membership {
    const leaders = this.states.filter(({ event, role }) => event <= until && role === "leader");
    const state = leaders.toSorted((one, other) => one.term - other.term).at(-1) ?? this.states[0];
    return state?.membership ?? assert.fail("no member has started");
  }

  /** The members that granted a candidate their vote or pre-vote for a term, up to an event. */
  grants(
    type: "RequestVoteResponse" | "PreVoteResponse",
    { id, term, event }: Pick<NodeState, "id" | "term" | "event">,
  ): readonly string[] {
    return this.sends
      .filter(
        ({ event: sent, message }) =>
          sent <= event && message.type === type && message.voteGranted && message.to === id && message.term === term,
      )
      .map(({ from }) => from);
  }

  entry({ index, term }: EntryId): ReturnType<Facts["entries"]["get"]> {
    return this.entries.get(`${index}@${term}`);
  }

  logOf(node: string, event: number): LogImage | undefined {
    return this.logs.findLast((each) => each.id === node && each.event <= event)?.log;
  }

  /** Whether a node's disk holds an entry after an event, in its log or in a snapshot. */
  isOnDisk(node: string, { index, term }: EntryId, event: number): boolean {
    const log = this.disks.findLast((each) => each.id === node && each.event <= event)?.log;
    if (log === undefined) return false;
    return (index < log.baseIndex ? this.commits[index - 1]?.term : log.termAt(index)) === term;
  }
}

/** The voters of both halves of a joint configuration. */
export function votersOf({ voters, votersOutgoing }: Membership): readonly string[] {
  return [...new Set([...voters, ...votersOutgoing])];
}
