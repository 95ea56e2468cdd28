// The judgement of whether the machine was too busy for a run's timing to say anything about the replica.
import type { Recording } from "../recording/recording.ts";
import { durationText } from "../text/words.ts";

/** The runner's lateness in a run that it may have disturbed. */
export interface BusyMachine {
  /** The sum of the delays of the runner's timers. */
  readonly totalMs: number;
  readonly longestMs: number;
  /** The notice that reports show first. */
  readonly text: string;
}

/** A stall of this length uses up most of the paper's shortest election timeout (§5.2). A quiet machine has one now and then. */
const LONG_STALL_MS = 100;
const LONG_STALLS_MS = 300;

/** Steady load delays the runner for this share of a run, and for longer than the start of the replicas does. */
const STEADY_SHARE = 0.05;
const STARTUP_MS = 750;

/** Undefined if the runner kept time, or if the trace doesn't record its lateness. */
export function busyMachineOf({ events, endedAt }: Recording): BusyMachine | undefined {
  const stalls = events.flatMap((event) =>
    event.type === "annotation" && event.replica === undefined ? (event.lateness ?? []) : [],
  );
  const totalMs = stalls.reduce((sum, stall) => sum + stall.totalMs, 0);
  const longestMs = stalls.reduce((longest, stall) => Math.max(longest, stall.longestMs), 0);
  const stalledMs = stalls.reduce((sum, stall) => sum + (stall.longestMs < LONG_STALL_MS ? 0 : stall.longestMs), 0);
  if (stalledMs < LONG_STALLS_MS && totalMs < Math.max(STARTUP_MS, STEADY_SHARE * endedAt)) return undefined;
  const text = [
    `The machine was busy: the runner was held up for ${durationText(totalMs)} of ${durationText(endedAt)}, and for up to ${durationText(longestMs)} at a time.`,
    "Load can cause elections, slow answers and messages before a hello, so this run gets no advice about timing.",
    "Repeat it with less load, or run “keelson course steps”. Parallel runs and replicas that poll in a loop add load.",
  ].join("\n");
  return { totalMs, longestMs, text };
}
