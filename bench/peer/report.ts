// Compares the benchmark results of two products, and formats them as text or Markdown tables.

import { median } from "../../src/base/index.ts";
import { formatTable } from "../../src/platform/terminal/index.ts";

/** One metric of a row, for Keelson and one peer. */
export interface Figure {
  readonly row: string;
  readonly figure: string;
  readonly unit: string;
  /** Whether more is better. */
  readonly higherIsBetter: boolean;
  /** The name and version of the peer. */
  readonly peerName: string;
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

export function tableOf(figures: readonly Compared[]): string {
  const [head = [], ...rows] = cellsOf(figures);
  return formatTable({ head, rows: rows.map((row, at) => (row[0] === rows[at - 1]?.[0] ? row.with(0, "") : row)) });
}

/** Formats the results as a Markdown table. Without its head, it continues an earlier table. */
export function markdownOf(figures: readonly Compared[], { withHead = true } = {}): string {
  const [head = [], ...rows] = cellsOf(figures);
  const lineOf = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  const rule = `|---|---|${"---:|".repeat(head.length - 2)}`;
  return [...(withHead ? [lineOf(head), rule] : []), ...rows.map(lineOf)].join("\n");
}

/** Returns the head and a row for each metric, which has a value and a ratio for each peer. */
function cellsOf(figures: readonly Compared[]): string[][] {
  const names = [...new Set(figures.map(({ peerName }) => peerName))];
  const rows = figures
    .filter(({ peerName }) => peerName === names[0])
    .map(({ row, figure, unit, keelsonMedian }) => {
      const peers = figures.filter((one) => one.row === row && one.figure === figure);
      const cells = peers.flatMap(({ peerMedian, ratio }) => [`${short(peerMedian)} ${unit}`, times(ratio)]);
      return [row, figure, `${short(keelsonMedian)} ${unit}`, ...cells];
    });
  return [["workload", "metric", "keelson", ...names.flatMap((name) => [name, "ratio"])], ...rows];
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
