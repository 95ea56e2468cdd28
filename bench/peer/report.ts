// Compares the benchmark results of two products, and formats them as text or Markdown tables.

import { median } from "../../src/base/index.ts";
import { formatTable } from "../../src/platform/terminal/index.ts";

/** One metric of a row, for both products. */
export interface Figure {
  readonly row: string;
  readonly figure: string;
  readonly unit: string;
  /** Whether more is better. */
  readonly higherIsBetter: boolean;
  /** One value per round. */
  readonly keelson: readonly number[];
  readonly peer: readonly number[];
  /** A value computed over the samples of all rounds. If present, it is reported instead of the median. */
  readonly pooled?: { readonly keelson: number; readonly peer: number };
}

export interface Compared extends Figure {
  readonly keelsonMedian: number;
  readonly peerMedian: number;
  /** The advantage over the peer: above 1 is better, whether the metric is a rate or a cost. */
  readonly ratio: number;
}

export function compare(figure: Figure): Compared {
  const keelsonMedian = figure.pooled?.keelson ?? median(figure.keelson) ?? Number.NaN;
  const peerMedian = figure.pooled?.peer ?? median(figure.peer) ?? Number.NaN;
  const ratio = figure.higherIsBetter ? keelsonMedian / peerMedian : peerMedian / keelsonMedian;
  return { ...figure, keelsonMedian, peerMedian, ratio };
}

export function tableOf(figures: readonly Compared[], peer: string): string {
  const rows = figures.map(({ row, figure, unit, keelsonMedian, peerMedian, ratio }, at) => [
    row === figures[at - 1]?.row ? "" : row,
    figure,
    `${short(keelsonMedian)} ${unit}`,
    `${short(peerMedian)} ${unit}`,
    times(ratio),
  ]);
  return formatTable({ head: ["workload", "metric", "keelson", peer, "ratio"], rows });
}

/** Formats the results as a Markdown table. If `peer` is undefined, omits the header to continue an earlier table. */
export function markdownOf(figures: readonly Compared[], peer: string | undefined): string {
  const lines = figures.map(({ row, figure, unit, keelsonMedian, peerMedian, ratio }) => {
    return `| ${row} | ${figure} | ${short(keelsonMedian)} ${unit} | ${short(peerMedian)} ${unit} | ${times(ratio)} |`;
  });
  if (peer === undefined) return lines.join("\n");
  return [`| workload | metric | keelson | ${peer} | ratio |`, "|---|---|---:|---:|---:|", ...lines].join("\n");
}

/** Formats a ratio. It is NaN, and left blank, if both values are zero, as with failure counts. */
function times(ratio: number): string {
  return Number.isNaN(ratio) ? "" : ratio.toFixed(2);
}

/** Formats a number with about three significant digits, keeping all digits before the decimal point. */
export function short(value: number): string {
  if (!Number.isFinite(value)) return "-";
  if (value >= 1000) return Math.round(value).toLocaleString("en-US");
  if (value >= 100) return value.toFixed(0);
  if (value >= 10) return value.toFixed(1);
  return value.toFixed(2);
}
