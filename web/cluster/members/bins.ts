// Sums the members' per-second samples into the time bins of the charts.
import { histogramQuantile } from "../../../src/base/index.ts";
import { type ClusterState, WINDOW_MS } from "../cluster-state.ts";
import { lanesOf } from "./lanes.ts";

/** The available time windows and their bin counts. Shorter windows let a recently started cluster fill the chart. */
const WINDOWS = [
  { windowMs: 60_000, parts: 60 },
  { windowMs: 120_000, parts: 60 },
  { windowMs: WINDOW_MS, parts: 120 },
] as const;

/** A bin of the window; values are undefined where there is no data, or no request. */
export interface Bin {
  readonly reads: number | undefined;
  readonly writes: number | undefined;
  readonly p50: number | undefined;
  readonly p99: number | undefined;
  /** Whether a member was running, but its counts are lost. `reads` and `writes` are then lower bounds. */
  readonly isPartial: boolean;
}

export interface Bins {
  readonly windowMs: number;
  /** Of equal length, oldest first. */
  readonly bins: readonly Bin[];
}

/** Aggregates the requests of all members into time bins. */
export function aggregateBins(state: ClusterState, now: number): Bins {
  const starts = state.members.flatMap(({ id }) => state.runsOf(id)[0]?.standings[0]?.at ?? []);
  const ageMs = now - Math.min(now, ...starts);
  const { windowMs, parts: binCount } = WINDOWS.find((one) => ageMs <= one.windowMs) ?? WINDOWS[2];
  const binMs = windowMs / binCount;
  const begin = now - windowMs;
  const reads = new Float64Array(binCount);
  const writes = new Float64Array(binCount);
  const hasData = new Uint8Array(binCount);
  const latencies = Array.from({ length: binCount }, () => new Map<number, number>());
  for (const { id } of state.members) {
    for (const { seconds } of state.runsOf(id)) {
      for (const [index, second] of seconds.entries()) {
        const from = seconds[index - 1]?.at ?? second.at - 1000;
        const length = second.at - from;
        // A second may span two bins.
        for (let bin = Math.max(0, Math.floor((from - begin) / binMs)); bin < binCount; bin++) {
          const start = begin + bin * binMs;
          const share = (Math.min(second.at, start + binMs) - Math.max(from, start)) / length;
          if (share <= 0) break;
          hasData[bin] = 1;
          reads[bin] = (reads[bin] ?? 0) + second.reads * share;
          writes[bin] = (writes[bin] ?? 0) + second.writes * share;
        }
        const bin = Math.min(binCount - 1, Math.floor((second.at - begin) / binMs));
        for (const [ms, times] of second.latencies) latencies[bin]?.set(ms, (latencies[bin]?.get(ms) ?? 0) + times);
      }
    }
  }
  const uncounted = [...lanesOf(state, now).values()]
    .flat()
    .filter(({ isInferred, role }) => isInferred && role !== "dead");
  const bins = Array.from({ length: binCount }, (_, bin): Bin => {
    const isKnown = hasData[bin] === 1;
    const perSecond = (sums: Float64Array) => (isKnown ? ((sums[bin] ?? 0) * 1000) / binMs : undefined);
    const middle = begin + (bin + 0.5) * binMs;
    const sorted = [...(latencies[bin] ?? [])].sort(([a], [b]) => a - b);
    return {
      reads: perSecond(reads),
      writes: perSecond(writes),
      p50: histogramQuantile(sorted, 0.5),
      p99: histogramQuantile(sorted, 0.99),
      isPartial: uncounted.some(({ from, to }) => from <= middle && middle < to),
    };
  });
  return { windowMs, bins };
}
