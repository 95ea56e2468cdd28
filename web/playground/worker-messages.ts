// The messages between the page and its worker.
import type { GaugeReading, Rejection, RuleViolation, Scenario } from "../../src/lab/simulator/index.ts";
import type { TraceEvent } from "../../src/lab/trace/index.ts";

/** A command from the page to the worker. A new run replaces the previous one. */
export type WorkerCommand =
  | {
      readonly type: "run";
      readonly run: number;
      readonly scenario: Scenario;
      readonly untilMs: number;
      readonly bug: string | undefined;
    }
  | { readonly type: "continue"; readonly run: number; readonly untilMs: number }
  /** A file for `keelson replay`; `remark` becomes its first comment. */
  | { readonly type: "write"; readonly scenario: Scenario; readonly remark: string }
  | { readonly type: "read"; readonly text: string; readonly file: string };

/** A message from the worker to the page. */
export type WorkerEvent =
  | {
      readonly type: "events";
      readonly run: number;
      readonly events: readonly TraceEvent[];
      readonly readings: readonly GaugeReading[];
      /** All rejections of the run so far. */
      readonly rejections?: readonly Rejection[];
      readonly reachedMs: number;
      /** The violation that ended the run. With an injected bug, the run continues and the violation is only traced. */
      readonly violation?: RuleViolation;
    }
  /** The scenario as a file, and the hash that `keelson replay` prints for it. */
  | { readonly type: "written"; readonly text: string; readonly traceHash: string }
  | { readonly type: "read"; readonly scenario: Scenario; readonly remark: string }
  | { readonly type: "unreadable"; readonly reason: string }
  /** The simulation could not be started. */
  | { readonly type: "failed"; readonly run: number; readonly reason: string };
