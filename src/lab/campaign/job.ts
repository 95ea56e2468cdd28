// The protocol between a campaign and its workers, all plain JSON: the job once, then tasks and their reports.

import type { AnySystemName, SystemReport } from "../simulator/index.ts";
import type { RunSample } from "./sample.ts";

/** A job that simulates clusters of one system, with random faults that each seed determines. */
export interface ClusterJob {
  /** The system. Reports store `core` as "cluster". */
  readonly kind: "cluster" | Exclude<AnySystemName, "core">;
  /** The number of replicas. By default, each seed chooses it at random. */
  readonly replicas?: number;
  /** Every seed runs twice, and the traces must be equal. */
  readonly twice: boolean;
}

/** A campaign reads only the name of a config, and passes the rest on to its workers. */
export interface NamedConfig {
  readonly name: string;
}

/** A job that runs the course's test configs against Keelson's own replica. */
export interface CourseJob<Config extends NamedConfig = NamedConfig> {
  readonly kind: "course";
  readonly configs: readonly { readonly config: Config; readonly path: string }[];
  readonly twice: boolean;
}

/** The settings that all tasks of a campaign share. */
export type Job<Config extends NamedConfig = NamedConfig> = ClusterJob | CourseJob<Config>;

/** One run. */
export interface Task {
  readonly seed: string;
  /** The index into a course job's configs; 0 in all other jobs. */
  readonly config: number;
}

/** Why a seed failed. */
export interface SeedFailure {
  /**
   * An oracle of the simulator, "checks" of the course, "determinism", or the cause of an aborted run: "exception",
   * "died", "hung".
   */
  readonly oracle: string;
  /** The name of the violated rule. */
  readonly rule: string;
  /** A human-readable description of the failure. */
  readonly detail: string;
  /** Virtual ms since the run began. */
  readonly at?: number;
}

/** The result of a task. Its trace hash is empty if none was computed. */
export interface TaskReport extends Omit<SystemReport, "violation"> {
  readonly failure?: SeedFailure;
  /** Present for a course run. */
  readonly sample?: RunSample;
}

/** Runs one task. */
export type RunTask = (task: Task) => TaskReport | Promise<TaskReport>;

/** A message to a worker. */
export type WorkerRequest<Config extends NamedConfig = NamedConfig> =
  { readonly type: "job"; readonly job: Job<Config> } | { readonly type: "task"; readonly task: Task };

/** A message from a worker: "ready" once, then one report per task, in order. `busyMs` is wall time. */
export type WorkerResponse =
  { readonly type: "ready" } | { readonly type: "report"; readonly report: TaskReport; readonly busyMs: number };

/** Returns a failure report for a task that threw, crashed or hung before it produced a report. */
export function failedReport(failure: SeedFailure): TaskReport {
  return { failure, virtualMs: 0, safetyMs: 0, events: 0, operations: 0, coverage: {}, traceHash: "" };
}

export function systemOfKind(kind: ClusterJob["kind"]): AnySystemName {
  return kind === "cluster" ? "core" : kind;
}

export function kindOfSystem(system: AnySystemName): ClusterJob["kind"] {
  return system === "core" ? "cluster" : system;
}
