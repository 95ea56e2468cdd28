// Determines whether the machine was overloaded during a run, and which problems the load can explain.
import type { Recording } from "../recording/recording.ts";
import { durationText } from "../text/words.ts";

/** A time range, in ms. */
export type Period = Readonly<Record<"from" | "to", number>>;

/** The runner's timer delays, in a run that they may have affected. */
export interface BusyMachine {
  /** The sum of the delays of the runner's timers. */
  readonly totalMs: number;
  readonly longestMs: number;
  /** The notice that reports show first. */
  readonly text: string;
}

/**
 * A stall of this length uses up most of the paper's shortest election timeout (§5.2). A quiet machine has one now and
 * then.
 */
const LONG_STALL_MS = 100;
const LONG_STALLS_TOTAL_MS = 300;

/** Load is sustained if the delays exceed both this fraction of the run and the usual delay at replica startup. */
const SUSTAINED_FRACTION = 0.05;
const STARTUP_MS = 750;

/** Short delays disturb the replicas' timers only when they add up to this share of the time. */
const DISRUPTIVE_FRACTION = 0.25;

/** The runner may record a delay up to this long after it occurred. */
const RECORDING_DELAY_MS = 1000;

/** Returns undefined if the runner had no significant delays, or if the trace does not record them. */
export function detectBusyMachine(recording: Recording): BusyMachine | undefined {
  const { endedAt } = recording;
  const stalls = stallsIn(recording, { from: 0, to: Infinity });
  const totalMs = stalls.reduce((sum, stall) => sum + stall.totalMs, 0);
  const longestMs = stalls.reduce((longest, stall) => Math.max(longest, stall.longestMs), 0);
  const stalledMs = stalls.reduce((sum, stall) => sum + (stall.longestMs < LONG_STALL_MS ? 0 : stall.longestMs), 0);
  if (stalledMs < LONG_STALLS_TOTAL_MS && totalMs < Math.max(STARTUP_MS, SUSTAINED_FRACTION * endedAt))
    return undefined;
  const text = [
    `The machine was busy: the runner was held up for ${durationText(totalMs)} of ${durationText(endedAt)}, and for up to ${durationText(longestMs)} at a time.`,
    "Load can cause extra elections, slow responses, and messages that arrive before a replica's hello. The report " +
      "gives no advice on problems that the load can explain.",
    "Repeat the run with less load, or run “keelson course steps”. Parallel runs and replicas that busy-wait add load.",
  ].join("\n");
  return { totalMs, longestMs, text };
}

/**
 * Whether the runner's delays can explain a problem during this period: either one stall lasted half of the period, or
 * the delays add up to a large fraction of it.
 */
export function canLoadExplain(recording: Recording, { from, to }: Period): boolean {
  const stalls = stallsIn(recording, { from: from - LONG_STALL_MS, to: to + RECORDING_DELAY_MS });
  const totalMs = stalls.reduce((sum, stall) => sum + stall.totalMs, 0);
  return (
    stalls.some(({ longestMs }) => longestMs >= Math.max(LONG_STALL_MS, (to - from) / 2)) ||
    totalMs >= DISRUPTIVE_FRACTION * (to - from + RECORDING_DELAY_MS)
  );
}

function stallsIn({ events }: Recording, { from, to }: Period): readonly Omit<BusyMachine, "text">[] {
  return events
    .filter((event) => event.type === "annotation")
    .flatMap(({ at, replica, lateness }) =>
      lateness && replica === undefined && at >= from && at <= to ? lateness : [],
    );
}
