// The tables of docs/evidence/performance.md and performance-details.md, and the README's figures.
import assert from "node:assert/strict";
import { type Compared, short } from "../../bench/peer/report.ts";
import { median } from "../../src/base/index.ts";
import type { ConfigSummary } from "../../src/course/report/index.ts";
import { type Block, grouped, markdownTable, type Page } from "./blocks.ts";
import { AVAILABILITY_COSTS, whereEtcdIsAhead } from "./etcd-ahead.ts";
import { largeStoreCells, largeStoreRatio, restartSeconds, SINGLE_RUN_MARGIN_PERCENT } from "./large-store.ts";
import type { Compare, PerformanceResults } from "./performance-parts.ts";
import { cellOf, formatTable, numberIn, type Tabulated } from "./printed-table.ts";
import { isEven, metricOf, ratioChart, ratioText } from "./ratios.ts";

type TabulatedPart = {
  [Name in keyof PerformanceResults]: PerformanceResults[Name] extends Tabulated ? Name : never;
}[keyof PerformanceResults];

/** Selects a metric to display. `row` defaults to the label, and `figure` to "throughput". */
type Choice = readonly [label: string, row?: string, figure?: string];

const FAILOVER = ["kill -9 of the leader", "failover time"] as const;
const COSTS: readonly Choice[] = [
  ["failover time after the leader's process is killed", ...FAILOVER],
  ["run time of a CLI get command", "CLI get command", "time"],
  ["memory of an idle member", "idle cluster", "memory per member"],
];
const SUMMARY_ROWS: readonly Choice[] = [
  ["put, 1 client"],
  ["put, 1 client, 1 ms round trip between members", "1 ms between members: put, 1 client"],
  ["put, 1 client, just after startup"],
  ["put, 100 clients"],
  ["put of 100 KB, 4 clients", "application: put of 100 KB"],
  ["linearizable get, 100 clients"],
  ...COSTS,
];
const LARGE_STORE_ROWS = [
  { label: "peak memory (without mapped files) while loading", step: "load", column: "peak memory, MiB", unit: "MiB" },
  { label: "restarting a member with", step: "restart", column: "seconds", unit: "s" },
  { label: "adding a member with", step: "add a member", column: "seconds", unit: "s" },
];
const RATE_COLUMNS = ["workload", "Keelson, ops/s", "etcd, ops/s", "ratio", "p50, ms", "p99, ms"];
const SUMMARY_PARTS = ["etcd", "large-store", "redlock"] as const;
const AVAILABILITY_PARTS = ["availability", "availability-etcd"] as const;
/** The rows whose throughput the chart shows. */
const CHARTED = /^(application|1 ms between members):|^(put|linearizable get|txn|watch).* (1|100) (client|watchers)/;

const DETAILS: readonly Block<PerformanceResults>[] = [
  { name: "etcd", needs: ["etcd"], write: ({ etcd }) => [loads(etcd), ...describeFailures(etcd)] },
  { name: "tls", needs: ["etcd-tls"], write: withTls },
  { name: "delays", needs: ["etcd"], write: delays },
  { name: "library", needs: ["etcd"], write: ({ etcd }) => [sideBySide(etcd, /^client library: /, "etcd3")] },
  { name: "application", needs: ["etcd"], write: ({ etcd }) => [sideBySide(etcd, /^application: /)] },
  { name: "startup", needs: ["etcd"], write: ({ etcd }) => [sideBySide(etcd, /^CLI |startup/)] },
  { name: "small-store", needs: ["etcd"], write: ({ etcd }) => [sideBySide(etcd, /^idle | keys loaded$/)] },
  { name: "large-store", needs: ["large-store"], write: largeStore },
  { name: "failover", needs: ["etcd"], write: failover },
  { name: "network", needs: ["network"], write: networkFaults },
  { name: "availability", needs: AVAILABILITY_PARTS, write: availability },
  { name: "release", needs: ["release"], write: ({ release }) => [sideBySide(release, /./)] },
  { name: "baseline", needs: ["baseline"], write: ({ baseline }) => [sideBySide(baseline, /./)] },
  { name: "nats", needs: ["nats"], write: ({ nats }) => [sideBySide(nats, /./)] },
  {
    name: "redlock",
    needs: ["redlock"],
    write: ({ redlock }) => [markdownTable(redlock.head.with(0, "metric"), redlock.rows)],
  },
  printed("embedded", ["open", "stop"]),
  printed("calls"),
  printed("sessions"),
  printed("deletion"),
  printed("expiry"),
  printed("unrelated"),
  printed("simulator", ["operations", "simulated seconds per second"]),
  printed("testing", ["simulated seconds per seed", "seeds per second"]),
  printed("checker", ["verdict", "operations", "steps", "median ms"]),
  { name: "course", needs: ["course"], write: course },
];

export const PERFORMANCE_PAGE: Page<PerformanceResults> = {
  name: "performance",
  blocks: [
    { name: "summary", needs: SUMMARY_PARTS, write: (results) => summary(results, "") },
    {
      name: "etcd",
      file: "README.md",
      needs: SUMMARY_PARTS,
      write: (results) => summary(results, "docs/evidence/"),
    },
    { name: "chart", file: "docs/evidence/performance/ratios.svg", needs: ["etcd"], write: chart },
    {
      name: "behind",
      needs: ["etcd", "etcd-tls", "large-store", "network", ...AVAILABILITY_PARTS],
      write: whereEtcdIsAhead,
    },
    ...DETAILS.map((block) => ({ ...block, file: "docs/evidence/performance-details.md" })),
  ],
};

/** `folder` is the path of the evidence pages, relative to the file that shows the summary. */
function summary({ etcd, "large-store": store, redlock }: PerformanceResults, folder: string): string[] {
  const rows = chosen(etcd, SUMMARY_ROWS).map(([label, figure]) => {
    const unit = figure.unit === "/s" ? "ops/s" : figure.unit;
    const values = [figure.keelsonMedian, figure.peerMedian].map((value) => `${short(value)} ${unit}`);
    return [label, ...values, winner(isEven(figure) ? 1 : figure.ratio)];
  });
  const keys = grouped(numberIn(store.command.split("--keys ")[1]));
  for (const { label, step, column, unit } of LARGE_STORE_ROWS) {
    const [own, peer] = largeStoreCells(store, step, column);
    rows.push([
      `${label} ${keys} keys`,
      `${own} ${unit}`,
      `${peer} ${unit}`,
      winner(largeStoreRatio(store, step, column)),
    ]);
  }
  const exception = restartSeconds(store, "keelson").length > 1 ? ", except for the restart," : "";
  const measuredOnce = `The rows with ${keys} keys${exception} were measured once`;
  const legend = rows.some((row) => row.at(-1) === "even")
    ? `"Even" means that neither product won every round. ${measuredOnce}, and count as even if the results differ by less than ${SINGLE_RUN_MARGIN_PERCENT}%.`
    : `${measuredOnce}.`;
  const peers = store.peer === etcd.peer ? etcd.peer : `${etcd.peer} (${store.peer} for ${keys} keys)`;
  const [, locks, unsynced, synced] =
    redlock.rows.find(([name]) => name === "locks per second, 1 caller") ?? assert.fail("no lock rate for 1 caller");
  return [
    `Three-member clusters of Keelson and ${peers} ran on one machine over loopback, and synced every write to disk. Higher is better for operations per second (ops/s), and lower is better for time and memory. ${legend}`,
    markdownTable(["benchmark", "Keelson", "etcd", "better"], rows),
    `If the leader's whole machine fails, both systems wait for an election timeout (1 s by default) before they fail over. See [the method](${folder}performance.md#method) and the full list of results [where etcd is ahead](${folder}performance.md#where-etcd-is-ahead).`,
    `One caller acquires and releases ${locks} distributed locks per second with Keelson. [With redlock on ${redlock.peer}](${folder}performance-details.md#compared-with-redlock), the rate is ${synced} per second if Redis syncs every write, and ${unsynced} if it does not.`,
  ];
}

function winner(ratio: number): string {
  if (ratio === 1) return "even";
  return ratio > 1 ? "Keelson" : "etcd";
}

function chart({ etcd }: PerformanceResults): string[] {
  const rates = etcd.figures.filter(({ row, figure }) => figure === "throughput" && CHARTED.test(row));
  const labelled = [
    ...rates.map((one) => [one.row.replace("application: ", ""), one] as const),
    ...chosen(etcd, COSTS),
  ];
  return [ratioChart(labelled.toSorted(([, one], [, other]) => other.ratio - one.ratio))];
}

function chosen(run: Compare, choices: readonly Choice[]): (readonly [string, Compared])[] {
  return choices.map(([label, row = label, figure = "throughput"]) => [label, findFigure(run, row, figure)]);
}

function loads(run: Compare): string {
  const names = rowsWith(run, "server CPU").filter((row) => !row.startsWith("application: "));
  const rows = names.map((row) => [
    row,
    ...medians(findFigure(run, row, "throughput")),
    ...["p50", "p99", "server CPU"].map((figure) => both(findFigure(run, row, figure))),
  ]);
  return markdownTable([...RATE_COLUMNS, "server CPU, µs/op"], rows);
}

function withTls({ "etcd-tls": tls }: PerformanceResults): string[] {
  const rows = rowsWith(tls, "throughput").map((row) => [row, ...medians(findFigure(tls, row, "throughput"))]);
  return [markdownTable(RATE_COLUMNS.slice(0, 4), rows), ...describeFailures(tls)];
}

/** Lists failed calls, because throughput counts only successful ones. */
function describeFailures({ figures }: Compare): string[] {
  const sum = (values: readonly number[]): string => grouped(values.reduce((total, value) => total + value, 0));
  const failed = figures.filter(
    ({ figure, keelson, peer }) => figure === "failures" && [...keelson, ...peer].some(Boolean),
  );
  const listed = failed.map(({ row, keelson, peer }) => `${row}: ${sum(keelson)} / ${sum(peer)}`);
  return failed.length === 0 ? [] : [`Failed calls in all rounds: ${listed.join("; ")}.`];
}

function delays({ etcd }: PerformanceResults): string[] {
  const rows = rowsWith(etcd, "round trip").map((row) => [
    row,
    ...medians(findFigure(etcd, row, "throughput")),
    ...["p50", "p99", "round trip"].map((figure) => both(findFigure(etcd, row, figure))),
  ]);
  return [markdownTable([...RATE_COLUMNS, "measured round trip, ms"], rows)];
}

function failover({ etcd }: PerformanceResults): string[] {
  const { keelson, peer } = findFigure(etcd, ...FAILOVER);
  const rows = Object.entries({ Keelson: keelson, etcd: peer }).map(([product, times]) => [
    product,
    `${times.length}`,
    ...[Math.min(...times), requireMedian(times), Math.max(...times)].map(short),
  ]);
  return [markdownTable(["product", "kills", "minimum, s", "median, s", "maximum, s"], rows)];
}

function largeStore({ "large-store": table }: PerformanceResults): string[] {
  const rows = [...Map.groupBy(table.rows, (row) => cellOf(table, row, "step")).values()].flat();
  return [formatTable({ ...table, rows }), table.notes.map((note) => `- ${note}`).join("\n")];
}

function networkFaults({ network }: PerformanceResults): string[] {
  const count = (product: string): number => network.notes.filter((line) => line.startsWith(`${product}: `)).length;
  return [formatTable(network), `Failed checks: ${count("keelson")} for Keelson, and ${count("etcd")} for etcd.`];
}

/** Whether a cell of the availability table shows a failure that no failover or alarm explains. */
function showsDisruption(cell: string): boolean {
  return cell.split(" / ").some((value) => value === "FAILED" || numberIn(value) > 0);
}

function availability({ availability: keelson, "availability-etcd": etcd }: PerformanceResults): string[] {
  const columns = [...AVAILABILITY_COSTS, "result"];
  const rows = keelson.rows.map((row) => {
    const name = cellOf(keelson, row, "case");
    const other = etcd.rows.find(([each]) => each === name);
    const pair = (column: string): string =>
      `${cellOf(keelson, row, column)} / ${other ? cellOf(etcd, other, column) : "-"}`;
    return [name, ...columns.map(pair)];
  });
  const passed = (table: Tabulated): string =>
    `${table.rows.filter((row) => cellOf(table, row, "result") === "passed").length} of ${table.rows.length}`;
  const disrupted = rows.filter(([, ...cells]) => cells.some(showsDisruption));
  return [
    `Keelson passed ${passed(keelson)} cases, and ${etcd.peer} passed ${passed(etcd)}.`,
    markdownTable(["case", ...columns], disrupted),
  ];
}

function course({ course: { summary } }: PerformanceResults): string[] {
  const rows = [...Map.groupBy(summary, ({ config }) => config.replace(/-\d+$/, ""))].map(([family, configs]) => {
    const metric = (name: string) => configs.flatMap(({ metrics }) => metrics.filter((one) => one.metric === name));
    const sum = (of: (config: ConfigSummary) => number): number => configs.reduce((total, one) => total + of(one), 0);
    return [
      family,
      `${sum(({ passes }) => passes)} of ${sum(({ runs }) => runs)}`,
      span(
        metric("total_msgs").flatMap(({ value }) => value ?? []),
        grouped,
      ),
      `${metric("total_msgs").filter(({ worstTier }) => worstTier === "bonus").length} of ${configs.length}`,
      span(
        metric("failures").flatMap(({ value }) => value ?? []),
        (value) => value.toFixed(1),
      ),
      span(
        configs.flatMap(({ endToEndMedianMs }) => endToEndMedianMs ?? []),
        short,
      ),
      [...new Set(metric("median_latency").map(({ worstTier }) => worstTier))].join(", "),
    ];
  });
  const head = [
    "configs",
    "runs passed",
    "messages",
    "configs that earn the message bonus",
    "failed requests",
    "median latency, ms",
    "latency credit",
  ];
  return [markdownTable(head, rows)];
}

function printed(part: TabulatedPart, columns?: string[]): Block<PerformanceResults> {
  return { name: part, needs: [part], write: (results) => [formatTable(results[part], columns)] };
}

/** Returns a table with one line per metric of the matching rows. A row name's prefix up to the colon is omitted. */
function sideBySide({ peer, figures }: Compare, rows: RegExp, peerName = peer): string {
  const lines = figures
    .filter(({ row }) => rows.test(row))
    .map((one) => [one.row.replace(/^.*: /, ""), metricOf(one), ...medians(one)]);
  return markdownTable(["workload", "metric", "Keelson", peerName, "ratio"], lines);
}

function rowsWith({ figures }: Compare, name: string): string[] {
  return figures.filter(({ figure }) => figure === name).map(({ row }) => row);
}

function findFigure({ command, figures }: Compare, row: string, figure: string): Compared {
  return (
    figures.find((one) => one.row === row && one.figure === figure) ??
    assert.fail(`${command} has no ${figure} of ${row}`)
  );
}

function medians(figure: Compared): string[] {
  return [short(figure.keelsonMedian), short(figure.peerMedian), `**${ratioText(figure)}**`];
}

function both({ keelsonMedian, peerMedian }: Compared): string {
  return `${short(keelsonMedian)} / ${short(peerMedian)}`;
}

function requireMedian(values: readonly number[]): number {
  return median(values) ?? assert.fail("no values");
}

function span(values: readonly number[], format: (value: number) => string): string {
  return values.length === 0 ? "" : [...new Set([Math.min(...values), Math.max(...values)].map(format))].join(" to ");
}
