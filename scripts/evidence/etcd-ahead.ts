// The table "Where etcd is ahead", which is derived from every comparison with etcd.
import { short } from "../../bench/peer/report.ts";
import { markdownTable } from "./blocks.ts";
import { largeStoreCells } from "./large-store.ts";
import type { Compare, PerformanceResults } from "./performance-parts.ts";
import { cellOf, numberIn, type Tabulated } from "./printed-table.ts";
import { isEven, metricOf } from "./ratios.ts";

type Loss = readonly [workload: string, metric: string, keelson: string, etcd: string];

/** Metrics of the measurement itself, and not of a product. */
const INCIDENTAL = ["load generator CPU", "round trip"];
const LARGE_STORE_COSTS = ["seconds", "CPU per key, µs", "peak memory, MiB", "elections"];
export const AVAILABILITY_COSTS = ["failed etcdctl calls", "failed Keelson client calls", "broken watches and leases"];

export function whereEtcdIsAhead(results: PerformanceResults): string[] {
  const losses = [
    ...benchmarkLosses(results.etcd, ""),
    ...benchmarkLosses(results["etcd-tls"], ", with TLS"),
    ...largeStoreLosses(results["large-store"]),
    ...networkLosses(results.network),
    ...availabilityLosses(results.availability, results["availability-etcd"]),
  ];
  if (losses.length === 0) return ["etcd was not ahead in any comparison."];
  return [markdownTable(["workload", "metric", "Keelson", "etcd"], losses)];
}

function benchmarkLosses({ figures }: Compare, suffix: string): Loss[] {
  // JSON stores a ratio that is NaN or infinite as null.
  const worse = figures.filter((one) => one.ratio !== null && one.ratio < 0.995 && !isEven(one));
  return worse
    .filter(({ figure }) => !INCIDENTAL.includes(figure))
    .map((one) => [one.row + suffix, metricOf(one), short(one.keelsonMedian), short(one.peerMedian)]);
}

function largeStoreLosses(table: Tabulated): Loss[] {
  const steps = new Set(table.rows.map((row) => cellOf(table, row, "step")));
  const costs = [...steps].flatMap((step) =>
    LARGE_STORE_COSTS.map((column): Loss => [`large store: ${step}`, column, ...largeStoreCells(table, step, column)]),
  );
  return costs.filter(([, , keelson, etcd]) => numberIn(keelson) > numberIn(etcd));
}

/** The network comparison prints a cell in bold if Keelson's downtime is longer. */
function networkLosses({ head, rows }: Tabulated): Loss[] {
  return rows.flatMap((row) =>
    row.flatMap((cell, column): Loss[] => {
      const [, keelson, etcd] = /^\*\*(.+) \/ (.+)\*\*$/.exec(cell) ?? [];
      if (keelson === undefined || etcd === undefined) return [];
      return [[`network fault: ${row[0]}`, `downtime, s (${head[column]})`, keelson, etcd]];
    }),
  );
}

function availabilityLosses(keelson: Tabulated, etcd: Tabulated): Loss[] {
  return keelson.rows.flatMap((row) => {
    const other = etcd.rows.find(([name]) => name === row[0]);
    if (other === undefined) return [];
    return [...AVAILABILITY_COSTS, "result"]
      .map(
        (column): Loss => [
          `availability: ${row[0]}`,
          column,
          cellOf(keelson, row, column),
          cellOf(etcd, other, column),
        ],
      )
      .filter(([, , own, peer]) => isLessAvailable(own, peer));
  });
}

/**
 * Compares two results, or two counts such as "2 (5) of 80": 2 failed calls, and 5 more during a failover or an alarm.
 */
function isLessAvailable(own: string, peer: string): boolean {
  if (own === "FAILED") return peer === "passed";
  const total = (cell: string): number => numberIn(cell) + numberIn(cell.split("(")[1] ?? "0");
  return numberIn(own) > numberIn(peer) || total(own) > total(peer);
}
