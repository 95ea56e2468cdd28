// Steps describe a run at the application level: calls, events, lock changes, faults and errors.
import type { ProgramStep } from "../../lab/trace/index.ts";

export interface Step extends Pick<ProgramStep, "kind"> {
  readonly atMs: number;
  readonly process: string;
  /** The text that follows the process name in a report: `put "a" = "1"`, `crashes for 2.1 s`. */
  text: string;
  readonly site?: string | undefined;
  readonly lock?: string | undefined;
  /** For a call, the method name and the formatted first argument. */
  readonly method?: string;
  readonly key?: string | undefined;
  /** Whether the call is a serializable read, which may be stale. */
  readonly isSerializable?: boolean;
  /** For a client call, the keys that its requests have accessed so far. */
  accesses?: Access[];
  /** For a fault, the call that it targeted. */
  readonly target?: Step | undefined;
  /** Set when a call returns. For a fault, the end is set in advance. */
  endMs?: number;
  result?: string;
  isFailed?: boolean;
  /** Whether the call failed because its revision was compacted. */
  isCompacted?: boolean;
}

export interface Access {
  readonly kind: "read" | "write";
  readonly key: string;
  /** As in etcd, an empty string selects only `key`, and "\0" selects all keys from `key` onwards. */
  readonly rangeEnd: string;
}

/** The process that compacts the history. No app can have this name. */
export const OPERATOR = "an operator";
/** A call that takes longer is shown with its duration. */
const SLOW_MS = 100;

/** `delete "jobs/17" → deleted 1` */
export function stepText(step: Step): string {
  const { kind, text, result, atMs, endMs = atMs } = step;
  if (kind !== "call") return text;
  return `${text} → ${result ?? "no result"}${isSlowCall(step) ? `, after ${durationText(endMs - atMs)}` : ""}`;
}

export function isSlowCall({ kind, atMs, endMs = atMs }: Step): boolean {
  return kind === "call" && endMs - atMs >= SLOW_MS;
}

export function durationText(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}
