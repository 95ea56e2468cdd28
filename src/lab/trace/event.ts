// The events of a trace, which has one event per line. The neighbouring files define the message, replica and verdict
// events. docs/reference/trace-format.md specifies the format.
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

/** The format version of new traces. Increase it with every change that an old reader would misread. */
export const TRACE_VERSION = 1;

/** The format versions that can be read. Every event of version 0 has the same meaning in version 1. */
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
  /** The entries of `replicas` that are application processes without Raft state. `kind` is a word such as "app". */
  readonly programs?: readonly { readonly name: TraceNodeId; readonly kind: string }[];
  /** The complete config of the run, after parsing. */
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
  /** A summary in a few words. */
  readonly text: string;
  readonly replica?: TraceNodeId;
  /** A longer description. */
  readonly detail?: string;
  /** One word that groups remarks: "phase", "fault", "coverage", ... */
  readonly topic?: string;
  /**
   * The total and the longest delay of the trace producer's own timers, since the previous annotation with this field.
   */
  readonly lateness?: { readonly totalMs: number; readonly longestMs: number };
  readonly step?: ProgramStep;
}

/**
 * An action or observation of an application under `keelson/testing`. The enclosing annotation gives its time, process
 * and description.
 */
export interface ProgramStep {
  /**
   * "event" is a change delivered by a watch or a live map. "loss" means that the application has noticed the loss of
   * its lock or lease.
   */
  readonly kind: "call" | "event" | "acquire" | "release" | "loss" | "fault" | "error";
  /** The source location in the application, such as "worker.ts:18". */
  readonly site?: string;
  /** The result or error of a call. It is absent if the call never returned. */
  readonly result?: string;
  readonly isFailed?: boolean;
  /** When a call returned, or a fault ended. */
  readonly endedAt?: number;
  /** The name of the lock or election. */
  readonly lock?: string;
  /** Whether the failure report includes this step. */
  readonly isReported?: boolean;
}

/**
 * The annotation topics of a course step (a short test of a student's replica). "staged" marks each action that sets up
 * the test. After a failure, "proof" marks the evidence, and "advice" the suggested fix.
 */
export const STEP_TOPICS = { staged: "staged", proof: "proof", advice: "advice" } as const;

/** A rule was broken. */
export interface ViolationEvent {
  readonly type: "violation";
  readonly at: number;
  /** The rule's short name: "linearizable", "one answer per MID", ... */
  readonly rule: string;
  /** A human-readable description of the violation. */
  readonly detail: string;
  readonly replica?: TraceNodeId;
  /** The name of the checker that detected the violation, such as "linearizability" or "state-hash". */
  readonly oracle?: string;
  /** The client operations that demonstrate the violation. */
  readonly operations?: readonly number[];
  /** The ids of the messages that led to the violation. */
  readonly messages?: readonly number[];
}
