// The events of a trace, one per line. Their families are in the neighbouring files; docs/reference/trace-format.md specifies the
// format.
import type {
  ClientInvokeEvent,
  ClientReturnEvent,
  DeliverEvent,
  DropEvent,
  HealEvent,
  PartitionEvent,
  SendEvent,
} from "./message-events.ts";
import type {
  ClockEvent,
  CrashEvent,
  KillEvent,
  PauseEvent,
  PersistEvent,
  ReplicaOutputEvent,
  RestartEvent,
  ResumeEvent,
  StateEvent,
  TimerEvent,
} from "./replica-events.ts";
import type { JsonValue, TraceNodeId } from "./values.ts";
import type { ProbeEvent, VerdictEvent } from "./verdict-events.ts";

/** The format's name, written in every trace's first event. */
export const TRACE_FORMAT = "keelson-trace";

/** The version that this folder writes. It grows with every change that an old reader would misread. */
export const TRACE_VERSION = 1;

/** The trace format versions that this folder reads: every event of version 0 means the same in version 1. */
export const READABLE_VERSIONS: readonly number[] = [0, 1];

/** Anything that can happen in a run. `at` is always in ms since the run began, fractions allowed, never decreasing. */
export type TraceEvent =
  | RunEvent
  | SendEvent
  | DeliverEvent
  | DropEvent
  | ClientInvokeEvent
  | ClientReturnEvent
  | TimerEvent
  | StateEvent
  | PersistEvent
  | KillEvent
  | CrashEvent
  | RestartEvent
  | PauseEvent
  | ResumeEvent
  | ClockEvent
  | PartitionEvent
  | HealEvent
  | ReplicaOutputEvent
  | AnnotationEvent
  | ViolationEvent
  | ProbeEvent
  | VerdictEvent;

/** The names of the kinds of events. */
export type TraceEventType = TraceEvent["type"];

/** Always the first event: what ran, and everything needed to run it again. */
export interface RunEvent {
  readonly type: "run";
  readonly at: 0;
  readonly format: typeof TRACE_FORMAT;
  /** 1, or 0 in older files. */
  readonly version: number;
  /** The program that wrote the trace, with its version: "keelson 0.1.0". */
  readonly producer: string;
  /** Name of the config or the scenario. */
  readonly name: string;
  readonly seed: string;
  readonly replicas: readonly TraceNodeId[];
  readonly clients: readonly TraceNodeId[];
  /** Those of `replicas` that run beside the cluster and have no Raft state. `kind` is a word such as "app". */
  readonly programs?: readonly { readonly name: TraceNodeId; readonly kind: string }[];
  /** The whole config, as the run understood it. */
  readonly config?: JsonValue;
  /** Wall-clock start in ISO 8601; absent when time was virtual. */
  readonly startedAt?: string;
  /** The command that repeats this run. */
  readonly replay?: string;
}

/** A remark for the reader of the trace. */
export interface AnnotationEvent {
  readonly type: "annotation";
  readonly at: number;
  /** A few words. */
  readonly text: string;
  readonly replica?: TraceNodeId;
  /** A longer description. */
  readonly detail?: string;
  /** One word that groups remarks: "phase", "fault", "coverage", ... */
  readonly topic?: string;
  /**
   * How late the producer's own timers fired since the previous annotation with this field: in all, and at most at a
   * time.
   */
  readonly lateness?: { readonly totalMs: number; readonly longestMs: number };
  readonly step?: ProgramStep;
}

/** A thing that a program under `keelson/testing` did or met. Its annotation has the time, the process and the words. */
export interface ProgramStep {
  /** "event": a watch or a live map has delivered it. "loss": the holder has noticed that a lock or lease is gone. */
  readonly kind: "call" | "event" | "acquire" | "release" | "loss" | "fault" | "error";
  /** The line of the program: "worker.ts:18". */
  readonly site?: string;
  /** The result of a call, or its error. Absent: it never returned. */
  readonly result?: string;
  readonly isFailed?: boolean;
  /** When a call returned, or a fault ended. */
  readonly endedAt?: number;
  /** The name of the lock or election. */
  readonly lock?: string;
  /** The report of the failure shows it. */
  readonly isReported?: boolean;
}

/** The topics of a course step's annotations: each thing that it staged; after a failure, its proof and its advice. */
export const STEP_TOPICS = { staged: "staged", proof: "proof", advice: "advice" } as const;

/** A rule was broken. */
export interface ViolationEvent {
  readonly type: "violation";
  readonly at: number;
  /** The rule's short name: "linearizable", "one answer per MID", ... */
  readonly rule: string;
  /** What happened, in words. */
  readonly detail: string;
  readonly replica?: TraceNodeId;
  /** The oracle that detected it: "ghost", "linearizability", "state-hash", ... */
  readonly oracle?: string;
  /** The client operations that show it. */
  readonly operations?: readonly number[];
  /** The messages that led to it, by their ids. */
  readonly messages?: readonly number[];
}
