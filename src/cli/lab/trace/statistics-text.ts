// The statistics of a trace as text tables.
import type { MessageCounts, TraceStatistics } from "../../../lab/analysis/index.ts";

/** The maximum number of rows in a table. --json has all of them. */
const ROWS_MAX = 40;

/** The statistics as text, without a trailing newline. */
export function formatStatistics(statistics: TraceStatistics): string {
  const { run, events, durationMs, eventsPerSecond, messages, violations } = statistics;
  const { sent, delivered, dropped, heartbeats, bytes } = messages;
  const title = run === undefined ? [] : [`${run.name}, seed ${run.seed}, by ${run.producer ?? "?"}`];
  return [
    ...title,
    `${events} events in ${seconds(durationMs)} s, ${eventsPerSecond} per second`,
    `${sent} messages (${heartbeats} heartbeats and their responses), ` +
      `${delivered} delivered, ${dropped} dropped, ${bytes} bytes`,
    ...section("events", ["type", "count"], countRows(statistics.types)),
    ...section("messages", ["type", "sent", "delivered", "dropped"], messageCountRows(statistics.messageTypes)),
    ...section("links", ["from/to", "sent", "delivered", "dropped"], linkRows(statistics)),
    ...section("drops", ["reason", "count"], countRows(statistics.drops)),
    "",
    `elections: ${statistics.elections}, pre-votes: ${statistics.preElections}, ` +
      `highest term: ${statistics.highestTerm ?? "not recorded"}`,
    ...leadersSection(statistics),
    ...operationsSection(statistics),
    ...section(
      "violations",
      ["seconds", "rule", "detail"],
      violations.map(({ atMs, rule, detail }) => [seconds(atMs), rule, detail]),
    ),
  ].join("\n");
}

/** Links between replicas come first; those of clients are numerous and less informative. */
function linkRows({ links, run }: TraceStatistics): string[][] {
  const isReplicaLink = (link = ""): boolean => link.split("/").every((id) => run?.replicas.includes(id) === true);
  const rows = messageCountRows(links);
  return [...rows.filter(([link]) => isReplicaLink(link)), ...rows.filter(([link]) => !isReplicaLink(link))];
}

function leadersSection({ leaders: periods, durationMs }: TraceStatistics): readonly string[] {
  const rows = periods.map(({ replica, term, fromMs, toMs }) => [
    replica,
    term === undefined ? "?" : String(term),
    seconds(fromMs),
    seconds(toMs ?? durationMs),
  ]);
  return section("leaders", ["replica", "term", "from s", "to s"], rows);
}

function operationsSection({ operations: byName }: TraceStatistics): readonly string[] {
  const rows = Object.entries(byName).map(([name, { ok, fail, unknown, open, latencyMs }]) => [
    name,
    ...[ok, fail, unknown, open].map(String),
    ...[latencyMs?.median, latencyMs?.p95, latencyMs?.p99, latencyMs?.max].map((ms) => ms?.toFixed(1) ?? "-"),
  ]);
  return section("operations", ["name", "ok", "fail", "unknown", "open", "median ms", "p95", "p99", "max"], rows);
}

function countRows(byName: Readonly<Record<string, number>>): string[][] {
  return Object.entries(byName).map(([name, count]) => [name, String(count)]);
}

function messageCountRows(byName: Readonly<Record<string, MessageCounts>>): string[][] {
  return Object.entries(byName).map(([name, { sent, delivered, dropped }]) => [
    name,
    ...[sent, delivered, dropped].map(String),
  ]);
}

/** Formats a titled table, with numeric columns aligned to the right. Returns no lines if there are no rows. */
function section(
  title: string,
  headings: readonly string[],
  allRows: readonly (readonly string[])[],
): readonly string[] {
  if (allRows.length === 0) return [];
  const rows = allRows.slice(0, ROWS_MAX);
  const more = allRows.length - rows.length;
  const all = [headings, ...rows];
  const widths = headings.map((_, column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  const isNumeric = headings.map((_, column) => rows.every((row) => /^[\d.?-]*$/.test(row[column] ?? "")));
  const lines = all.map((row) =>
    row
      .map((text, column) =>
        isNumeric[column] ? text.padStart(widths[column] ?? 0) : text.padEnd(widths[column] ?? 0),
      )
      .join("  ")
      .trimEnd(),
  );
  const rest = more === 0 ? [] : [`  and ${more} more; --json has them all`];
  return ["", title, ...lines.map((line) => `  ${line}`), ...rest];
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(3);
}
