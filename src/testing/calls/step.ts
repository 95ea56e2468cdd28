// A run in the program's terms: the things that its processes did and met.
import type { ProgramStep } from "../../lab/trace/index.ts";

export interface Step extends Pick<ProgramStep, "kind"> {
  readonly atMs: number;
  readonly process: string;
  /** Continues the name of the process: `put "a" = "1"`, `crashes for 2.1 s`. */
  text: string;
  readonly site?: string | undefined;
  readonly lock?: string | undefined;
  /** Of a call: its name, and its first argument in words. */
  readonly method?: string;
  readonly key?: string | undefined;
  /** Of a call: it is a read that may be stale. */
  readonly isSerializable?: boolean;
  /** Of a call of the client: the keys in its requests so far. */
  accesses?: Access[];
  /** Of a fault: the call that it was aimed at. */
  readonly target?: Step | undefined;
  /** Set when a call returns. A fault has its end from the start. */
  endMs?: number;
  result?: string;
  isFailed?: boolean;
  /** It has failed because the history was compacted. */
  isCompacted?: boolean;
}

export interface Access {
  readonly kind: "read" | "write";
  readonly key: string;
  /** As in etcd. Empty: only `key`. "\0": all keys from there on. */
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
