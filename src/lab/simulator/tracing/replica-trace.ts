// Trace events for simulated replicas: starts, crashes, state changes and disk writes.

import type { Batch } from "../../../db/wal/index.ts";
import type { Entry, HardState, Ready } from "../../../raft/index.ts";
import type { LogChange, StateEvent, TraceEntry, TraceEvent, TraceMembership } from "../../trace/index.ts";
import type { LogImage } from "../invariants/log-image.ts";
import type { NodeInput, ObservedNode, SyncedState, WatchedReplica } from "../invariants/watched-replica.ts";
import type { CrashDamage } from "../machine/machine-disk.ts";
import type { System } from "../system.ts";

/** Describes the log's commands. */
type Commands = Pick<System, "commandText">;

/** The events of a start. A restart includes the state recovered from disk. */
export function startEvents(
  at: number,
  { id, running, durable, previous }: WatchedReplica,
  commands: Commands,
): TraceEvent[] {
  if (running === undefined) return [];
  const { node } = running;
  const log = previous === undefined ? [] : logChangesAfterRecovery(previous.readyLog, durable.log, commands);
  const state: TraceEvent = {
    type: "state",
    at,
    replica: id,
    role: "follower",
    term: node.term,
    votedFor: node.votedFor ?? null,
    commitIndex: node.commitIndex,
    lastApplied: node.lastApplied,
    membership: toTraceMembership(node.membership),
    ...(log.length > 0 && { log }),
    why: previous === undefined ? "starts for the first time" : "starts from its disk",
  };
  if (previous === undefined) return [state];
  const found: TraceEvent = {
    type: "persist",
    at,
    replica: id,
    phase: "done",
    ...diskFields(durable),
    detail: "found",
  };
  return [{ type: "restart", at, replica: id }, found, state];
}

/** The events of a crash, including the loss of a pending write. */
export function crashEvents(
  at: number,
  { replica, why, damage }: { replica: WatchedReplica; why: string; damage: CrashDamage },
): TraceEvent[] {
  const { id, durable } = replica;
  const kill: TraceEvent = { type: "kill", at, replica: id, detail: why };
  if (why === "sync error") return [{ type: "persist", at, replica: id, phase: "failed", detail: why }, kill];
  if (damage.lost + damage.torn === 0) return [kill];
  return [kill, { type: "persist", at, replica: id, phase: "lost", ...diskFields(durable) }];
}

/** The events that an input caused: a timer that fired, and changes of state. */
export function inputEvents(
  at: number,
  { replica: { id: replica }, running, input }: { replica: WatchedReplica; running: ObservedNode; input: NodeInput },
): TraceEvent[] {
  const { node, lastState } = running;
  const changes: Omit<StateEvent, "type" | "at" | "replica"> = {
    ...(node.role !== lastState.role && { role: node.role }),
    ...(node.leader !== lastState.leader && { leader: node.leader ?? null }),
    ...(node.term !== lastState.term && { term: node.term }),
    ...(node.votedFor !== lastState.votedFor && { votedFor: node.votedFor ?? null }),
    ...(node.commitIndex !== lastState.commitIndex && { commitIndex: node.commitIndex }),
    ...(node.lastApplied !== lastState.lastApplied && { lastApplied: node.lastApplied }),
    ...(node.membership !== lastState.membership && { membership: toTraceMembership(node.membership) }),
  };
  const events: TraceEvent[] = [];
  const timer = input.type === "tick" ? firedTimer(running) : undefined;
  if (timer !== undefined) events.push({ type: "timer", at, replica, timer, action: "fire" });
  if (Object.keys(changes).length > 0) {
    const why = stateChangeCause(input, timer);
    events.push({ type: "state", at, replica, ...changes, ...(why !== undefined && { why }) });
  }
  return events;
}

/** The cause of a state change. Advancing a Ready needs none. */
function stateChangeCause(input: NodeInput, timer: string | undefined): string | undefined {
  if (timer !== undefined) return `${timer} timer`;
  if (input.type === "advance") return undefined;
  return input.type === "message" ? `${input.message.type} of ${input.message.from}` : input.type;
}

/**
 * The timer that a tick fired. A reset election timer means that it expired; a leader that steps down on a tick has
 * lost its quorum.
 */
function firedTimer({ node, lastState }: ObservedNode): string | undefined {
  if (lastState.role === "leader") return node.role === "leader" ? undefined : "check quorum";
  return node.electionElapsedTicks <= lastState.electionElapsedTicks ? "election" : undefined;
}

/** The changes of the log that a Ready shows, and the write that it begins. */
export function readyEvents(
  at: number,
  { replica, running, ready }: { replica: WatchedReplica; running: ObservedNode; ready: Ready },
  commands: Commands,
): TraceEvent[] {
  const { snapshot, entries, hardState } = ready;
  if (snapshot === undefined && entries.length === 0 && hardState === undefined) return [];
  const log: LogChange[] = [];
  if (snapshot !== undefined) {
    // The entries after the snapshot are discarded too.
    log.push({ kind: "truncate", from: snapshot.lastIncludedIndex + 1 });
    log.push({ kind: "compact", to: snapshot.lastIncludedIndex, term: snapshot.lastIncludedTerm });
  }
  if (entries.length > 0) log.push({ kind: "append", entries: entries.map((entry) => traceEntryOf(entry, commands)) });
  const state: TraceEvent = { type: "state", at, replica: replica.id, log };
  const persist: TraceEvent = {
    type: "persist",
    at,
    replica: replica.id,
    phase: "start",
    ...hardStateFields(hardState),
    ...(entries.length > 0 && { lastIndex: running.readyLog.lastIndex }),
    ...(snapshot && { snapshotIndex: snapshot.lastIncludedIndex }),
  };
  return log.length > 0 ? [state, persist] : [persist];
}

export function persistEvent(
  at: number,
  { replica, batches }: { replica: WatchedReplica; batches: readonly Batch[] },
): TraceEvent {
  const hardState = batches.findLast((batch) => batch.hardState !== undefined)?.hardState;
  const snapshot = batches.findLast((batch) => batch.snapshot !== undefined)?.snapshot;
  return {
    type: "persist",
    at,
    replica: replica.id,
    phase: "done",
    ...hardStateFields(hardState),
    lastIndex: replica.durable.log.lastIndex,
    ...(snapshot && { snapshotIndex: snapshot.lastIncludedIndex }),
  };
}

function diskFields({ hardState, snapshot, log }: SyncedState): {
  term?: number;
  votedFor?: string | null;
  lastIndex: number;
  snapshotIndex?: number;
} {
  return {
    ...hardStateFields(hardState),
    lastIndex: log.lastIndex,
    ...(snapshot && { snapshotIndex: snapshot.lastIncludedIndex }),
  };
}

function hardStateFields(hardState: HardState | undefined): { term?: number; votedFor?: string | null } {
  return hardState === undefined ? {} : { term: hardState.currentTerm, votedFor: hardState.votedFor ?? null };
}

/**
 * The changes from the traced log to the recovered one. A crash may have lost its tail, or a snapshot that was to
 * replace it.
 */
function logChangesAfterRecovery(traced: LogImage, recovered: LogImage, commands: Commands): LogChange[] {
  const { baseIndex, lastIndex } = recovered;
  const changes: LogChange[] = [];
  const compact: LogChange = { kind: "compact", to: baseIndex, term: recovered.termAt(baseIndex) ?? 0 };
  let lastMatching = Math.min(traced.lastIndex, lastIndex);
  while (lastMatching > baseIndex && traced.hashAt(lastMatching) !== recovered.hashAt(lastMatching)) lastMatching--;
  if (traced.baseIndex > baseIndex) {
    lastMatching = baseIndex;
    changes.push({ kind: "truncate", from: Math.max(1, baseIndex) });
  } else if (traced.lastIndex > lastMatching) {
    changes.push({ kind: "truncate", from: lastMatching + 1 });
  }
  if (baseIndex > 0) changes.push(compact);
  if (lastIndex > lastMatching)
    changes.push({
      kind: "append",
      entries: recovered.entriesAfter(lastMatching).map((entry) => traceEntryOf(entry, commands)),
    });
  return changes;
}

export function traceEntryOf(entry: Entry, commands: Commands): TraceEntry {
  const { index, term, type } = entry;
  if (type === "no-op") return { index, term, kind: "noop" };
  if (type === "membership") return { index, term, kind: "membership", text: JSON.stringify(entry.membership.voters) };
  return { index, term, ...commands.commandText(entry.command) };
}

function toTraceMembership(membership: {
  voters: readonly string[];
  votersOutgoing: readonly string[];
  learners: readonly string[];
}): TraceMembership {
  const { voters, votersOutgoing: outgoing, learners } = membership;
  return { voters, ...(outgoing.length > 0 && { outgoing }), ...(learners.length > 0 && { learners }) };
}
