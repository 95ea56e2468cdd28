// Events of one replica: its process, timers, state, disk and output.
import type { JsonValue, TraceNodeId } from "./values.ts";

/** A replica's role. For "paused" and "dead", prefer pause, kill and crash events. */
export type TraceRole = "leader" | "follower" | "candidate" | "pre-candidate" | "learner" | "paused" | "dead";

/** One entry of a replica's log. */
export interface TraceEntry {
  readonly index: number;
  readonly term: number;
  /** "command" (the default), "noop", "membership", or a custom name. */
  readonly kind?: string;
  /** The command in a few words: "put x=1". */
  readonly text?: string;
  /** The key that the command affects. */
  readonly key?: string;
  /** The client operation that proposed the entry. */
  readonly operation?: number;
}

/**
 * A change to a replica's log:
 * - "append" adds entries. If the first index already exists, that entry and all later entries are replaced.
 * - "truncate" removes the entry `from` and all later entries. It also removes a snapshot that covers `from`, as when a
 *   crash loses a snapshot that was not yet durable.
 * - "compact" replaces the entries up to and including `to` with a snapshot. `term` is the term of entry `to`. If `to`
 *   is beyond the last entry, as for a snapshot from the leader, the log becomes empty.
 */
export type LogChange =
  | { readonly kind: "append"; readonly entries: readonly TraceEntry[] }
  | { readonly kind: "truncate"; readonly from: number }
  | { readonly kind: "compact"; readonly to: number; readonly term: number };

/** A configuration of the cluster. */
export interface TraceMembership {
  readonly voters: readonly TraceNodeId[];
  /** The old voters of a joint configuration. */
  readonly outgoing?: readonly TraceNodeId[];
  readonly learners?: readonly TraceNodeId[];
}

/** A leader's view of one follower. */
export interface TraceProgress {
  readonly match: number;
  readonly next: number;
}

/** The state that a replica reports. An absent field is unchanged or unknown, and null clears a field. */
export interface StateFields {
  readonly role?: TraceRole;
  readonly leader?: TraceNodeId | null;
  readonly term?: number;
  readonly votedFor?: TraceNodeId | null;
  readonly commitIndex?: number;
  readonly lastApplied?: number;
  readonly lastIndex?: number;
  readonly membership?: TraceMembership;
  /** Keyed by follower, and replaced as a whole. Null when the replica no longer leads. */
  readonly progress?: { readonly [follower: TraceNodeId]: TraceProgress } | null;
  /** Additional values to show. Each replaces the value of the same name, and null removes it. */
  readonly extra?: { readonly [name: string]: JsonValue };
}

/** A change of a replica's state. */
export interface StateEvent extends StateFields {
  readonly type: "state";
  readonly at: number;
  readonly replica: TraceNodeId;
  /** Changes of the log in their order. `lastIndex` follows from them and may be left out. */
  readonly log?: readonly LogChange[];
  /** Why, in a few words: "higher term in AppendEntries of n2". */
  readonly why?: string;
}

/** A replica's timer is set, fires or is cancelled. */
export interface TimerEvent {
  readonly type: "timer";
  readonly at: number;
  readonly replica: TraceNodeId;
  /** The timer's name, such as "election" or "heartbeat". Setting a timer replaces the one with the same name. */
  readonly timer: string;
  readonly action: "set" | "fire" | "cancel";
  /** For "set": the deadline, in ms since the run began. */
  readonly due?: number;
}

/** The contents of a disk. An absent field is unchanged or unknown. */
export interface DiskFields {
  readonly term?: number;
  readonly votedFor?: TraceNodeId | null;
  readonly lastIndex?: number;
  readonly snapshotIndex?: number;
}

/** A write of Raft's persistent state. The fields give the disk's contents after the write. */
export interface PersistEvent extends DiskFields {
  readonly type: "persist";
  readonly at: number;
  readonly replica: TraceNodeId;
  /**
   * start: submitted, but a crash may lose it. done: durable. failed: the disk returned an error. lost: a crash
   * discarded the pending write, and the fields give what the disk holds now.
   */
  readonly phase: "start" | "done" | "failed" | "lost";
  /** For "failed" and "lost": a description. */
  readonly detail?: string;
}

/** The run kills a replica on purpose. */
export interface KillEvent {
  readonly type: "kill";
  readonly at: number;
  readonly replica: TraceNodeId;
  /** "SIGTERM", "SIGKILL", or absent in virtual time. */
  readonly signal?: string;
  /** The point at which the replica was killed, such as "between persist and send". */
  readonly detail?: string;
}

/** A replica exited without being killed by the run. */
export interface CrashEvent {
  readonly type: "crash";
  readonly at: number;
  readonly replica: TraceNodeId;
  /** "exit status 1", "SIGSEGV", an error's first line. */
  readonly detail: string;
}

/**
 * A killed or crashed replica restarts. It keeps its term, vote, log and membership, unless state events say otherwise.
 * Its role, leader, commit and applied index, progress and timers are forgotten.
 */
export interface RestartEvent {
  readonly type: "restart";
  readonly at: number;
  readonly replica: TraceNodeId;
  /** True if the replica restarts with an empty disk, and so loses all its state. */
  readonly wiped?: boolean;
}

/** A replica is suspended. */
export interface PauseEvent {
  readonly type: "pause";
  readonly at: number;
  readonly replica: TraceNodeId;
}

/** A paused replica resumes. */
export interface ResumeEvent {
  readonly type: "resume";
  readonly at: number;
  readonly replica: TraceNodeId;
}

/** A replica's clock changes its rate, or jumps. */
export interface ClockEvent {
  readonly type: "clock";
  readonly at: number;
  readonly replica: TraceNodeId;
  /** Clock seconds per real second; 1 is correct. */
  readonly rate?: number;
  /** How far it jumps now, in ms. */
  readonly jumpMs?: number;
}

/** A line that a replica printed. */
export interface ReplicaOutputEvent {
  readonly type: "replica-output";
  readonly at: number;
  readonly replica: TraceNodeId;
  readonly stream: "stdout" | "stderr";
  /** One line, without its newline. */
  readonly text: string;
}
