// The events that follow a run: probes, which reread the keys that returned wrong values, and the verdict.
import type { TraceNodeId } from "./values.ts";

/**
 * A second read of a key for which a get returned a wrong value, made after the run on a healed network. It is not one
 * of the run's operations: it has no `client-invoke`, and its messages are not in the trace.
 */
export interface ProbeEvent {
  readonly type: "probe";
  /** When the response arrived, or the probe timed out. */
  readonly at: number;
  readonly key: string;
  readonly outcome: "ok" | "unanswered";
  /** The value that came back. */
  readonly value?: string;
  /** The replica that responded. */
  readonly replica?: TraceNodeId;
  /** The leader that the response named. */
  readonly leader?: TraceNodeId;
  /** The value of the key's last acknowledged put at the end of the run. */
  readonly acknowledged?: string;
}

/** A check that a run failed. */
export interface FailedCheck {
  /** Short and fixed: "incorrect answers", "linearizable", ... */
  readonly name: string;
  /** The measured count and its limit. Further lines list the first violations. */
  readonly detail: string;
}

/** A graded metric of a run. */
export interface TraceScore {
  readonly metric: string;
  /** Absent when there was nothing to measure. */
  readonly value?: number;
  /** "bonus", "full", "partial" or "none". */
  readonly tier: string;
}

/** The producer's judgement of the run; the last event. A trace without it does not say whether its run passed. */
export interface VerdictEvent {
  readonly type: "verdict";
  readonly at: number;
  readonly passed: boolean;
  /** In the order of the producer's report; empty when the run passed. */
  readonly failed: readonly FailedCheck[];
  readonly scores?: readonly TraceScore[];
  /** When the run ended, before any probes and the replicas' shutdown. */
  readonly endedAt?: number;
}
