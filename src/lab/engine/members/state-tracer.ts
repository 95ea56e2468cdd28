// Emits the `state` trace events of simulated members: the changes to their Raft state and log in each event loop
// iteration.
import type { MemberId } from "../../../base/index.ts";
import { decodeProposal, nodeIdOf, type ReplicaView } from "../../../db/replica/index.ts";
import { describeCommand, traceEntryOf } from "../../simulator/index.ts";
import type { LogChange, StateFields, TraceEntry } from "../../trace/index.ts";
import type { RunTimeline } from "../timeline.ts";

/** The state of a member as last recorded in the trace. */
interface TracedState {
  replica: ReplicaView | undefined;
  fields: StateFields;
  /** The last index in the snapshot. */
  baseIndex: number;
  /** The terms of the entries after `baseIndex`. */
  terms: number[];
}

const COMMANDS = {
  commandText(bytes: Uint8Array): Pick<TraceEntry, "text"> {
    const command = decodeProposal(bytes);
    return { text: command === undefined ? "unknown" : describeCommand(command) };
  },
};

export class StateTracer {
  readonly #timeline: RunTimeline;
  readonly #names = new Map<string, string>();
  readonly #tracedStates = new Map<string, TracedState>();
  /** The terms of committed entries, by index. Used to look up a snapshot's term, which a replica does not expose. */
  readonly #committedTerms: number[] = [];

  constructor(timeline: RunTimeline) {
    this.#timeline = timeline;
  }

  registerMember(name: string, id: MemberId): void {
    this.#names.set(nodeIdOf(id), name);
  }

  observe(name: string, replica: ReplicaView): void {
    const traced = this.#tracedStates.get(name) ?? { replica: undefined, fields: {}, baseIndex: 0, terms: [] };
    this.#tracedStates.set(name, traced);
    const before: Record<string, unknown> = traced.replica === replica ? { ...traced.fields } : {};
    traced.replica = replica;
    traced.fields = this.#stateFieldsOf(replica);
    const changes = Object.entries(traced.fields).filter(
      ([field, value]) => JSON.stringify(value) !== JSON.stringify(before[field]),
    );
    const log = this.#logChanges(traced, replica);
    if (changes.length === 0 && log.length === 0) return;
    const fields = { ...Object.fromEntries(changes), ...(log.length > 0 && { log }) };
    this.#timeline.emit((at) => ({ type: "state", at, replica: name, ...fields }));
  }

  #stateFieldsOf(replica: ReplicaView): StateFields {
    const { role, term, leader, votedFor, commitIndex, membership } = replica.raftStatus();
    const nameOf = (node: string): string => this.#names.get(node) ?? node;
    const { voters, votersOutgoing, learners } = membership;
    return {
      role,
      term,
      leader: leader === undefined ? null : nameOf(leader),
      votedFor: votedFor === undefined ? null : nameOf(votedFor),
      commitIndex,
      lastApplied: replica.appliedIndex,
      membership: {
        voters: voters.map(nameOf),
        ...(votersOutgoing.length > 0 && { outgoing: votersOutgoing.map(nameOf) }),
        ...(learners.length > 0 && { learners: learners.map(nameOf) }),
      },
    };
  }

  #logChanges(traced: TracedState, replica: ReplicaView): LogChange[] {
    const { firstIndex, lastIndex, commitIndex, term } = replica.raftStatus();
    const baseIndex = firstIndex - 1;
    const changes: LogChange[] = [];
    if (baseIndex !== traced.baseIndex) {
      const isOlder = baseIndex < traced.baseIndex; // a crash has undone a compaction
      if (isOlder) changes.push({ kind: "truncate", from: Math.max(1, baseIndex) });
      if (baseIndex > 0)
        changes.push({ kind: "compact", to: baseIndex, term: this.#committedTerms[baseIndex] ?? term });
      traced.terms = isOlder ? [] : traced.terms.slice(baseIndex - traced.baseIndex);
      traced.baseIndex = baseIndex;
    }
    const { terms } = traced;
    let matchingCount = Math.min(terms.length, lastIndex - baseIndex);
    while (matchingCount > 0 && terms[matchingCount - 1] !== replica.entryAt(baseIndex + matchingCount)?.term)
      matchingCount--;
    if (matchingCount < terms.length) changes.push({ kind: "truncate", from: firstIndex + matchingCount });
    terms.length = matchingCount;
    const entries: TraceEntry[] = [];
    for (
      let entry = replica.entryAt(firstIndex + matchingCount);
      entry !== undefined;
      entry = replica.entryAt(entry.index + 1)
    ) {
      entries.push(traceEntryOf(entry, COMMANDS));
      terms.push(entry.term);
    }
    if (entries.length > 0) changes.push({ kind: "append", entries });
    for (let index = Math.max(firstIndex, this.#committedTerms.length); index <= commitIndex; index++)
      this.#committedTerms[index] = terms[index - firstIndex] ?? term;
    return changes;
  }
}
