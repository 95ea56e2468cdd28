// The options and the report that all simulated systems share. `lab/systems` has the table of the systems.
import { stackOf } from "../../base/index.ts";
import type { RunRule } from "../rules/index.ts";
import type { TraceEvent } from "../trace/index.ts";
import type { SystemName } from "./generate-settings.ts";
import type { Recovery } from "./liveness.ts";
import { type Oracle, RuleBroken, type RuleViolation } from "./violation.ts";

/** The name of any simulated system: `core` and `members` in this folder, or `full` and `join` on `lab/engine`. */
export type AnySystemName = SystemName | "full" | "join";

export interface SystemOptions {
  /** The size of the cluster. By default, it is derived from the seed. */
  readonly size?: number | undefined;
  /** Receives every event of the run. */
  readonly trace?: ((event: TraceEvent) => void) | undefined;
}

export interface SystemViolation extends Omit<RuleViolation, "oracle"> {
  /** The system `full` adds two values: "clients" for its client-side checks, and "exception" for unexpected errors. */
  readonly oracle: Oracle | "clients" | "exception";
}

/** The result of one seed of any system. */
export interface SystemReport {
  readonly violation?: SystemViolation;
  /** The virtual time of the whole run. */
  readonly virtualMs: number;
  /** The virtual time under faults and load. */
  readonly safetyMs: number;
  /** The number of events: timers, arrivals, completed writes. */
  readonly events: number;
  /** The number of client operations started. The system `full` counts only those that got a response. */
  readonly operations: number;
  /** Operations that returned a value or a write's result, rather than an error. Absent for `full`. */
  readonly answered?: number;
  /** The number of times that each situation was reached. */
  readonly coverage: Readonly<Record<string, number>>;
  /** A fingerprint of the run, which is the same on every machine. */
  readonly traceHash: string;
  /** Present if a run of `core` or `members` completed its liveness phase. */
  readonly recovery?: Recovery;
}

/** The command that repeats a run, for the head of its trace. */
export function replayCommand(system: AnySystemName, seed: string, size: number | undefined): string {
  const command = `keelson simulate --system ${system} --seed ${seed}`;
  return size === undefined ? command : `${command} --replicas ${size}`;
}

/** Describes the error that ended a run. Unless it is a broken rule, it is attributed to `oracle`. */
export function violationFromError(error: unknown, oracle: SystemViolation["oracle"]): Omit<SystemViolation, "at"> {
  if (error instanceof RuleBroken) return { oracle: error.oracle, rule: error.rule, detail: error.message };
  return { oracle, rule: "a run throws nothing" satisfies RunRule, detail: stackOf(error) };
}
