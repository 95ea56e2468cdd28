// The protocol between a campaign and its workers, all plain JSON: the job once, then tasks and their reports.
import type { RunSample } from "../../course/distribution/index.ts";
import type { LoadedCourseConfig } from "../../course/runner/index.ts";

/** Clusters under faults drawn from each seed: of the bare Raft core, or of whole members with log, store, leases and watches. */
export interface ClusterJob {
  readonly kind: "cluster" | "members";
  /** Fixes the number of replicas that each seed would draw. */
  readonly replicas?: number;
  /** Every seed runs twice, and the traces must be equal. */
  readonly twice: boolean;
}

/** Systems whose members run on hosts: "full" with their API and apps with the shipped client, "join" from empty directories. */
export interface FullJob extends Omit<ClusterJob, "kind"> {
  readonly kind: "full" | "join";
}

/** Configs of the course with this project's replica. */
export interface CourseJob {
  readonly kind: "course";
  readonly configs: readonly LoadedCourseConfig[];
  readonly twice: boolean;
}

/** What all tasks of a campaign have in common. */
export type Job = ClusterJob | FullJob | CourseJob;

/** One run. */
export interface Task {
  readonly seed: string;
  /** Place in a course job's configs; 0 in all other jobs. */
  readonly config: number;
}

/** Why a seed failed. */
export interface SeedFailure {
  /** An oracle of the simulator, "checks" of the course, "determinism", or the cause of an aborted run: "exception", "died", "hung". */
  readonly oracle: string;
  /** The rule that was broken, by its short name. */
  readonly rule: string;
  /** What happened, in words. */
  readonly detail: string;
  /** Virtual ms since the run began. */
  readonly at?: number;
}

/** The result of a task. */
export interface TaskReport {
  readonly failure?: SeedFailure;
  readonly virtualMs: number;
  /** Of this, under faults and load. */
  readonly safetyMs: number;
  readonly events: number;
  /** Client operations that began. The system `full` counts only those that got an answer. */
  readonly operations: number;
  /** Of the systems `core`, `members` and `join`: those that returned a value or a write's result. */
  readonly answered?: number;
  /** Named counters of what happened. */
  readonly coverage: Readonly<Record<string, number>>;
  /** Equal for equal executions; empty where none was computed. */
  readonly traceHash: string;
  /** The virtual ms from healing to the first commit, and to convergence. Absent if the run did not get that far. */
  readonly recovery?: { readonly probeAfterMs: number; readonly convergedAfterMs: number };
  /** What the distribution keeps of a course run. */
  readonly sample?: RunSample;
}

/** Runs one task. */
export type RunTask = (task: Task) => TaskReport | Promise<TaskReport>;

/** To a worker. */
export type WorkerRequest =
  | { readonly type: "job"; readonly job: Job }
  | { readonly type: "task"; readonly task: Task };

/** From a worker: that it is ready for tasks, then one report for each task in order. `busyMs` is wall time. */
export type WorkerResponse =
  | { readonly type: "ready" }
  | { readonly type: "report"; readonly report: TaskReport; readonly busyMs: number };

/** The report for a task that ended without one. */
export function failedReport(failure: SeedFailure): TaskReport {
  return { failure, virtualMs: 0, safetyMs: 0, events: 0, operations: 0, coverage: {}, traceHash: "" };
}
