// The tables of docs/evidence/performance.md, and the README's figures.
import assert from "node:assert/strict";
import { type Compared, short } from "../../bench/peer/report.ts";
import { median } from "../../src/base/index.ts";
import type { ConfigSummary } from "../../src/course/report/index.ts";
import { type Block, grouped, markdownTable, type Page } from "./blocks.ts";
import type { Compare, PerformanceResults, Tabulated } from "./performance-parts.ts";
import { isEven, ratioChart, ratioText } from "./ratios.ts";

/** The label of each, with its row and figure if they aren't the label and the throughput. */
type Choice = readonly [label: string, row?: string, figure?: string];

const COSTS: readonly Choice[] = [
  ["time of a command that reads a key", "start: a command that reads a key", "time"],
  ["memory of an idle member", "an idle member", "memory of a member"],
];
const README_ROWS: readonly Choice[] = [
  ["put, 1 client"],
  ["put, 100 clients"],
  ["linearizable get, 100 clients"],
  ["watch, 100 watchers of a key"],
  ["put, 1 client, in the first seconds of a cluster", "cold: the first puts of 1 client"],
  ...COSTS,
];
const CHART = "docs/evidence/performance/ratios.svg";
/** The rows whose throughput the chart shows. */
const CHARTED = /^(use|cold|20 ms apart):|^(put|linearizable get|txn|watch).* (1|100) (client|watchers)/;
const OUTAGE = "kill -9 of the leader";
/** Figures of the measurement itself, and not of a product. */
const INCIDENTAL = ["load generator's CPU", "round trip", "failures"];

export const PERFORMANCE_PAGE: Page<PerformanceResults> = {
  name: "performance",
  isTimed: true,
  blocks: [
    { name: "chart", file: CHART, needs: ["etcd"], write: chart },
    { name: "etcd", needs: ["etcd", "etcd-tls"], write: loads },
    { name: "floor", needs: ["floor"], write: ({ floor }) => [introduce(floor), sideBySide(floor, /./)] },
    { name: "delays", needs: ["etcd"], write: delays },
    { name: "program", needs: ["etcd"], write: ({ etcd }) => [sideBySide(etcd, /^one Node program: /, "etcd3")] },
    { name: "use", needs: ["etcd"], write: ({ etcd }) => [sideBySide(etcd, /^use: /)] },
    { name: "start", needs: ["etcd"], write: ({ etcd }) => [sideBySide(etcd, /^(start|cold): /)] },
    { name: "outage", needs: ["etcd", "etcd-tls"], write: outage },
    { name: "memory", needs: ["etcd"], write: memory },
    { name: "behind", needs: ["etcd"], write: behind },
    { name: "nats", needs: ["nats"], write: ({ nats }) => [introduce(nats), sideBySide(nats, /^one Node program: /)] },
    {
      name: "redlock",
      needs: ["redlock"],
      write: ({ redlock }) => [
        `\`${redlock.command}\`, with Redis ${redlock.redis}:`,
        markdownTable(redlock.head, redlock.rows),
      ],
    },
    printed("embedded", ["open", "stop"]),
    printed("calls"),
    printed("logins"),
    printed("million"),
    printed("quota"),
    printed("deletion", ["seconds", "elections", "longest turn of each member, ms of CPU"]),
    printed("expiry"),
    printed("bystanders"),
    printed("simulator", ["operations", "x real time", "x by CPU time"]),
    printed("testing"),
    printed("checker", ["verdict", "operations", "steps", "median ms"]),
    { name: "course", needs: ["course"], write: course },
    { name: "etcd", file: "README.md", needs: ["etcd", "etcd-tls", "redlock"], write: readme },
  ],
};

function chart({ etcd }: PerformanceResults): string[] {
  const rates = etcd.figures.filter(({ row, figure }) => figure === "throughput" && CHARTED.test(row));
  const labelled = [
    ...rates.map((one) => [one.row.replace("use: ", ""), one] as const),
    ...chosen(etcd, [...COSTS, ["time of a restart with 10,000 keys", "10,000 keys loaded", "restart"]]),
  ];
  return [ratioChart(labelled.toSorted(([, one], [, other]) => other.ratio - one.ratio))];
}

function chosen(run: Compare, choices: readonly Choice[]): (readonly [string, Compared])[] {
  return choices.map(([label, row = label, figure = "throughput"]) => [label, findFigure(run, row, figure)]);
}

function redlockLead({ redlock }: PerformanceResults): string {
  const numberOf = (cell = ""): number => Number(cell.replaceAll(",", ""));
  const rates = redlock.rows.filter(([name]) => name?.startsWith("locks per second"));
  return span(
    rates.map((row) => numberOf(row.at(-1)) / numberOf(row[1])),
    (ratio) => ratio.toFixed(0),
  );
}

function loads({ etcd, "etcd-tls": tls }: PerformanceResults): string[] {
  const rows = rowsWith(etcd, "members' CPU").map((row) => {
    const rate = findFigure(etcd, row, "throughput");
    const costs = ["p50", "p99", "members' CPU"].map((figure) => both(findFigure(etcd, row, figure)));
    return [row, ...medians(rate), ...costs, ratioText(findFigure(tls, row, "throughput"))];
  });
  const head = ["row", "keelson /s", "etcd /s", "ratio", "p50 ms", "p99 ms", "members' CPU, us each", "ratio with TLS"];
  return [
    `${introduce(etcd)} The last column is from \`${tls.command}\`, in which all clients and members show certificates.`,
    markdownTable(head, rows),
    ...describeFailures(etcd, ""),
    ...describeFailures(tls, " with TLS"),
  ];
}

/** A rate counts only the calls that succeeded, so the others must be stated. */
function describeFailures({ figures }: Compare, circumstance: string): string[] {
  const sum = (values: readonly number[]): string => grouped(values.reduce((total, value) => total + value, 0));
  const failed = figures.filter(
    ({ figure, keelson, peer }) => figure === "failures" && [...keelson, ...peer].some(Boolean),
  );
  const listed = failed.map(({ row, keelson, peer }) => `${row}: ${sum(keelson)} / ${sum(peer)}`);
  return failed.length === 0 ? [] : [`Failed calls${circumstance}, in all rounds: ${listed.join("; ")}.`];
}

function delays({ etcd }: PerformanceResults): string[] {
  const rows = rowsWith(etcd, "round trip").map((row) => [
    row,
    ...medians(findFigure(etcd, row, "throughput")),
    ...["p50", "p99", "round trip"].map((figure) => both(findFigure(etcd, row, figure))),
  ]);
  return [
    markdownTable(["row", "keelson /s", "etcd /s", "ratio", "p50 ms", "p99 ms", "measured round trip, ms"], rows),
  ];
}

function outage(results: PerformanceResults): string[] {
  const rows = Object.entries(outageSeconds(results)).map(([product, times]) => [
    product,
    `${times.length}`,
    ...[Math.min(...times), requireMedian(times), Math.max(...times)].map(short),
  ]);
  return [markdownTable(["product", "kills", "minimum", "median", "maximum"], rows)];
}

function memory({ etcd }: PerformanceResults): string[] {
  const rows = rowsWith(etcd, "restart").map((row) => [
    row.replace(" keys loaded", ""),
    `${findFigure(etcd, row, "restart").keelson.length}`,
    ...["throughput", "memory of a member", "disk of a member", "restart"].map((figure) =>
      both(findFigure(etcd, row, figure)),
    ),
  ]);
  return [
    markdownTable(["keys loaded", "rounds", "puts/s", "memory of a member, MiB", "disk, MiB", "restart, s"], rows),
    sideBySide(etcd, /^an idle member$/),
  ];
}

function behind({ etcd }: PerformanceResults): string[] {
  const worse = etcd.figures.filter(
    (one) => !INCIDENTAL.includes(one.figure) && one.ratio !== null && one.ratio < 0.995 && !isEven(one),
  );
  const rows = [...Map.groupBy(worse, ({ row }) => row)].map(([row, own]) => [
    row,
    own.map(({ figure, ratio }) => `${figure}: ${ratio.toFixed(2)}`).join("; "),
  ]);
  return [
    rows.length === 0
      ? "Without TLS, no ratio is below 1."
      : markdownTable(["row", "ratios below 1 in every round, without TLS"], rows),
  ];
}

function course({ course: { command, summary } }: PerformanceResults): string[] {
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
    "messages, mean",
    "configs always with the bonus for messages",
    "failures, mean",
    "median ms",
    "worst tiers for latency",
  ];
  return [`\`${command}\`:`, markdownTable(head, rows)];
}

function readme(results: PerformanceResults): string[] {
  const { etcd } = results;
  const { keelson, etcd: peer } = outageSeconds(results);
  return [
    `Three members of Keelson and three of ${etcd.peer} ran on the same machine, and synced every write. Above 1, Keelson is better. "Even" means that the rounds fell on both sides of 1 ([method and all rows](docs/evidence/performance.md#beside-etcd)).`,
    markdownTable(
      ["workload", "times as good as etcd"],
      chosen(etcd, README_ROWS).map(([label, figure]) => [label, ratioText(figure)]),
    ),
    `After \`kill -9\` of the leader, writes continue after ${short(requireMedian(keelson))} s, with etcd after [${short(requireMedian(peer))} s](docs/evidence/performance.md#outage-after-a-crash) (medians of ${keelson.length} kills). A lost machine costs both an election timeout. See also [where etcd is ahead](docs/evidence/performance.md#where-etcd-is-ahead).`,
    `Redis is faster at locks. With a sync per write, redlock takes [${redlockLead(results)} times as many](docs/evidence/performance.md#beside-redlock) per second.`,
  ];
}

/** The table that a part printed: its first column and the named ones, by default all. */
function printed(
  part: {
    [Name in keyof PerformanceResults]: PerformanceResults[Name] extends Tabulated ? Name : never;
  }[keyof PerformanceResults],
  columns?: readonly string[],
): Block<PerformanceResults> {
  const write = ({ command, head, rows }: Tabulated): string[] => {
    const places = [0, ...(columns ?? head.slice(1)).map((column) => head.indexOf(column))];
    assert.ok(!places.includes(-1), `the table of ${part} lacks one of the columns ${columns}`);
    const cellsOf = (row: readonly string[]): string[] =>
      places.map((place) => (row[place] || "row").replace(/^\d+$/, grouped));
    return [`\`${command}\`:`, markdownTable(cellsOf(head), rows.map(cellsOf))];
  };
  return { name: part, needs: [part], write: (results) => write(results[part]) };
}

function introduce({ command, peer }: Compare): string {
  return `Measured with \`${command}\`, beside ${peer}.`;
}

/** One line for each figure of the rows that match. A prefix that ends with a colon is left out. */
function sideBySide({ peer, figures }: Compare, rows: RegExp, peerName = peer): string {
  const lines = figures
    .filter(({ row }) => rows.test(row))
    .map((one) => [one.row.replace(/^.*: /, ""), `${one.figure}, ${one.unit}`, ...medians(one)]);
  return markdownTable(["row", "figure", "keelson", peerName, "ratio"], lines);
}

function outageSeconds({ etcd, "etcd-tls": tls }: PerformanceResults): Record<"keelson" | "etcd", number[]> {
  const runs = [etcd, tls].map((run) => findFigure(run, OUTAGE, "no write for"));
  return { keelson: runs.flatMap(({ keelson }) => keelson), etcd: runs.flatMap(({ peer }) => peer) };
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
