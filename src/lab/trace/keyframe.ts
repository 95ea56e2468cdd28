// Keyframes: the whole visible state at one moment, so that a reader can begin there instead of at the beginning.
import type { CutLink } from "./message-events.ts";
import type { DiskFields, StateFields, TraceEntry } from "./replica-events.ts";
import type { JsonValue, TraceNodeId } from "./values.ts";

/** A replica's log, as far as the trace reports it. */
export interface LogView {
  /** Where the snapshot before the log ends; 0 without one. */
  readonly snapshotIndex: number;
  readonly snapshotTerm: number;
  readonly entries: readonly TraceEntry[];
}

/** One replica. Fields that the trace has not reported yet are absent. */
export interface TracedReplica extends Omit<StateFields, "progress"> {
  readonly status: "up" | "paused" | "dead";
  /** Absent unless the replica leads. */
  readonly progress?: NonNullable<StateFields["progress"]>;
  readonly log?: LogView;
  /** The synced contents of its disk. */
  readonly durable?: DiskFields;
  /** The deadline of each running timer, in ms since the run began. */
  readonly timers?: { readonly [timer: string]: number };
}

/** A message in flight. */
export interface MessageView {
  readonly id: number;
  readonly from: TraceNodeId;
  readonly to: TraceNodeId;
  readonly message: string;
  readonly sentAt: number;
  readonly heartbeat?: boolean;
}

/** An operation that has begun and not ended. */
export interface OperationView {
  readonly operation: number;
  readonly client: TraceNodeId;
  readonly name: string;
  readonly key: string;
  readonly value?: JsonValue;
  readonly invokedAt: number;
}

/** The network's cuts. */
export interface PartitionView {
  readonly groups: readonly (readonly TraceNodeId[])[];
  readonly oneWay?: readonly CutLink[];
}

/** The visible state of a run at one moment. */
export interface RunView {
  readonly replicas: { readonly [replica: TraceNodeId]: TracedReplica };
  /** Absent if there is no partition. */
  readonly partition?: PartitionView;
  readonly underway: readonly MessageView[];
  readonly operations: readonly OperationView[];
}

/** A line with the state that follows from all earlier events. A reader that has read those can skip it. */
export interface Keyframe extends RunView {
  readonly type: "keyframe";
  readonly at: number;
  /** How many events precede it, the `run` event included. Keyframes and the index do not count. */
  readonly events: number;
}

/** The position of a keyframe. */
export interface KeyframePlace {
  readonly at: number;
  readonly events: number;
  /** The byte offset of the keyframe's line or, in a gzipped file, of the gzip member that starts with it. */
  readonly offset: number;
}

/** The optional last line of a file, with the positions of all keyframes. */
export interface TraceIndex {
  readonly type: "index";
  readonly at: number;
  readonly events: number;
  readonly keyframes: readonly KeyframePlace[];
}
