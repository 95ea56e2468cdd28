// The judgement of whether the machine was too busy for a run's timing to say anything about the replica.
import type { Recording } from "../recording/recording.ts";

/** The runner's lateness in a run that it disturbed. */
export interface BusyMachine {
  /** The sum of the delays of the runner's timers. */
  readonly totalMs: number;
  readonly longestMs: number;
  /** The notice that reports show first. */
  readonly text: string;
}

/** A stall as long as the paper's shortest election timeout can start an election (§5.2). */
const LONG_STALL_MS = 150;

/** Steady load delays the runner for at least this share of a run. */
const STEADY_SHARE = 0.05;

/** Undefined if the runner kept time, or if the trace doesn't record its lateness. */
export function busyMachineOf({ events, verdict, endMs }: Recording): BusyMachine | undefined {
  const stalls = events.flatMap((event) => (event.type === "annotation" ? (event.lateness ?? []) : []));
  const totalMs = stalls.reduce((sum, stall) => sum + stall.totalMs, 0);
  const longestMs = stalls.reduce((longest, stall) => Math.max(longest, stall.longestMs), 0);
  if (longestMs < LONG_STALL_MS && totalMs <= STEADY_SHARE * (verdict?.endedAt ?? endMs)) return undefined;
  const text = `The machine was busy: the runner was late by ${totalMs} ms in all, and by up to ${longestMs} ms at a time.`;
  return { totalMs, longestMs, text };
}
