// The write outage of each fault: from the fault to the first acknowledgement of a write that was sent after it.
import { quantile } from "../../src/base/index.ts";

/** A fault's kind and its start time in ms. */
export interface Fault {
  readonly kind: string;
  readonly at: number;
}

/** When a write was sent, and when it was acknowledged, in ms. */
export interface AcknowledgedWrite {
  readonly sentAt: number;
  readonly at: number;
}

/** The outages after the faults of one kind, in ms. */
export interface Outages {
  readonly kind: string;
  readonly count: number;
  readonly median: number;
  readonly p99: number;
  readonly worst: number;
}

/**
 * Returns outage statistics for each kind of fault, in order of first occurrence. A write that was in flight when the
 * fault started does not end the outage, because the old leader may have acknowledged it. If no later write is
 * acknowledged, the outage is infinite.
 */
export function outagesByKind(faults: readonly Fault[], writes: readonly AcknowledgedWrite[]): readonly Outages[] {
  const sorted = writes.toSorted((left, right) => left.at - right.at);
  const byKind = new Map<string, number[]>();
  for (const { kind, at } of faults) {
    const first = sorted.find((write) => write.at >= at && write.sentAt >= at);
    const list = byKind.get(kind) ?? [];
    list.push((first?.at ?? Number.POSITIVE_INFINITY) - at);
    byKind.set(kind, list);
  }
  return [...byKind].map(([kind, list]) => {
    return {
      kind,
      count: list.length,
      median: quantile(list, 0.5) ?? 0,
      p99: quantile(list, 0.99) ?? 0,
      worst: Math.max(...list),
    };
  });
}

export interface Period {
  readonly from: number;
  readonly to: number;
}

/** A gap between acknowledgements that is longer than this counts as downtime. */
export const GAP_MS_MAX = 300;

/**
 * Returns the total length, in ms, of the long gaps between acknowledgements within `period`. The last gap ends at
 * `now`.
 */
export function timeWithoutService(writes: readonly AcknowledgedWrite[], period: Period, now: number): number {
  const times = writes.map(({ at }) => at).sort((left, right) => left - right);
  let total = 0;
  let previous = Number.NEGATIVE_INFINITY;
  for (const at of [...times, now]) {
    if (at - previous > GAP_MS_MAX) total += Math.max(0, Math.min(at, period.to) - Math.max(previous, period.from));
    previous = at;
  }
  return total;
}
