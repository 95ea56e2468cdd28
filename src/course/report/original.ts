// Reproduces the output of the course's simulator. Scripts depend on its labels and their order.

import { ownValue } from "../../base/index.ts";
import type { TraceEvent } from "../../lab/trace/index.ts";
import { type Paint, paintFor } from "../../platform/terminal/index.ts";
import { escapeControls, logEventOf } from "../log/index.ts";
import type { CourseConfig } from "../runner/config/config.ts";
import type { Metric, RunResult, Score, Tier } from "../runner/result/result.ts";
import { diagnosisLines } from "./diagnosis-lines.ts";
import type { TableOptions } from "./tables.ts";

/** The line for a replica's output or for an event of the runner; undefined for all other events. */
export function formatOriginalLine(event: TraceEvent): string | undefined {
  if (event.type === "replica-output") return formatTimedLine(`Replica ${event.replica}`, event);
  const entry = event.type === "run" ? undefined : logEventOf(event);
  if (entry === undefined) return undefined;
  const words = [entry.type, entry.about?.replica, entry.text].filter((word) => word !== undefined && word !== "");
  return formatTimedLine("Simulator", { at: event.at, text: words.join(" ") });
}

/** Formats a line such as "[5.0322  Replica 0004]: text". `at` is in ms. */
export function formatTimedLine(source: string, { at, text }: { readonly at: number; readonly text: string }): string {
  return `[${(at / 1000).toFixed(4)}  ${source}]: ${escapeControls(text)}`;
}

/** Formats one run's statistics and checks, followed by its tiers if it passed, or its diagnosis if it failed. */
export function formatOriginalRun(run: RunResult, { colors }: TableOptions): string {
  const paint = paintFor({ colors });
  return [
    "",
    paint("strong", "# Simulation Finished"),
    "",
    paint("strong", "## Useful Information and Statistics"),
    ...statisticsLines(run),
    "",
    paint("strong", "## Correctness Checks"),
    ...checkLines(run, paint),
    "",
    ...(run.passed
      ? [
          paint("strong", "## Performance Tests"),
          "## <test metric>: <your score> <benchmark score>, <test result>",
          ...scoreLines(run, paint),
        ]
      : ["## Correctness Checks Failed, Skipping Performance Tests", ...causeLines(run, paint)]),
  ].join("\n");
}

/** The diagnosis of a passed run, or "". It is only for a terminal: scripts read the tiers from the last lines. */
export function formatOriginalRemarks(run: RunResult): string {
  return run.passed ? causeLines(run, paintFor({ colors: false })).join("\n") : "";
}

/** Returns the heading that `./run all` prints for a config's group, such as "Crash failure tests:" for crash-1. */
export function formatOriginalHeading(config: string): string {
  const family = config.split("-")[0] ?? "";
  return `${ownValue(FAMILIES, family) ?? family} tests:`;
}

const FAMILIES: Readonly<Record<string, string>> = {
  simple: "Basic",
  unreliable: "Unreliable network",
  crash: "Crash failure",
  partition: "Partition",
  advanced: "Advanced",
};

/** Formats one run for `./run all`: checks, tiers and a summary row, where tier 0 is bonus and 3 is no credit. */
export function formatOriginalRow(run: RunResult, { config, colors }: TableOptions & { config: CourseConfig }): string {
  const paint = paintFor({ colors });
  const tiers = run.scores.map(({ tier }) => TIER_NUMBERS[tier]).join(" ");
  const outcome = run.passed ? `[PASS]\tPerformance Tiers: ${tiers}` : "[FAIL]";
  return [
    ...checkLines(run, paint),
    ...(run.passed ? scoreLines(run, paint) : causeLines(run, paint)),
    `\t${describe(config).padEnd(60)}\t${outcome}`,
  ].join("\n");
}

function statisticsLines({ statistics: stats, operations }: RunResult): readonly string[] {
  const sent = (type: "get" | "put"): number =>
    operations.reduce((sum, operation) => sum + (operation.type === type ? operation.attempts : 0), 0);
  const { mean, median } = stats.hopLatency;
  return [
    `Leaders: ${stats.leaders.join(" ")}`,
    `Replicas that died/were killed: ${stats.died}/${stats.killed}`,
    `Total messages sent: ${stats.totalMessages}`,
    `Total messages dropped: ${stats.droppedMessages}`,
    `Total messages blocked by full sockets: ${stats.blockedMessages}`,
    `Total client get()/put() requests: ${sent("get")}/${sent("put")}`,
    `Total duplicate responses: ${stats.duplicates}`,
    `Total unanswered get()/put() requests: ${stats.unansweredGets}/${stats.unansweredPuts}`,
    `Total redirects: ${stats.redirects + stats.getFailures + stats.putFailures}`,
    `Total get()/put() failures: ${stats.getFailures}/${stats.putFailures}`,
    `Total get() with incorrect response: ${stats.incorrect}`,
    ...(mean === undefined || median === undefined
      ? []
      : [`Mean/Median query latency: ${mean / 1000}sec/${median / 1000}sec`]),
  ];
}

/** The original's message for each failed check. Our additional checks use their names. */
const ERRORS: Readonly<Record<string, string>> = {
  "incorrect answers": ">0 incorrect responses to get()",
  "replicas died": ">0 replicas died unexpectedly",
  "state stored": "No state stored in replicas",
  "unanswered gets": "insufficient get() requests answered",
  "unanswered puts": "insufficient put() requests answered",
  "gets generated": "insufficient get() requests were generated because insufficient put()s were accepted",
  "message floor": "too few messages between the replicas",
};

function checkLines({ checks, passed }: RunResult, paint: Paint): readonly string[] {
  if (passed) return [paint("good", "All correctness tests passed")];
  return checks
    .filter((check) => !check.passed)
    .map(({ name, detail }) =>
      paint("bad", `Error: ${ERRORS[name] ?? name} (${escapeControls(detail.split("\n")[0] ?? "")})`),
    );
}

const METRICS: Readonly<Record<Metric, string>> = {
  total_msgs: "Total Messages Between Replicas",
  failures: "Total Failures and Unanswered Requests",
  duplicates: "Duplicate Responses to Clients",
  median_latency: "Median Response Latency to Clients",
};

const TIER_NUMBERS: Readonly<Record<Tier, number>> = { bonus: 0, full: 1, partial: 2, none: 3 };

function scoreLines({ scores }: RunResult, paint: Paint): readonly string[] {
  return scores.map((score) => scoreLine(score, paint));
}

function scoreLine({ metric, value, tier, thresholds }: Score, paint: Paint): string {
  const prefix = `${METRICS[metric]}: ${value ?? "-"}`;
  switch (tier) {
    case "bonus":
      return paint("remark", `${prefix} < ${thresholds.bonus}, Bonus!`);
    case "full":
      return paint("good", `${prefix} < ${thresholds.full}, Full credit`);
    case "partial":
      return paint("fair", `${prefix} < ${thresholds.partial}, Partial credit, needs improvement`);
    case "none":
      return paint("bad", `${prefix} >= ${thresholds.partial}, No credit`);
  }
}

function causeLines(run: RunResult, paint: Paint): readonly string[] {
  const lines = diagnosisLines(run, paint);
  return lines.length === 0 ? [] : ["", paint("strong", "## Diagnosis"), ...lines];
}

/** Describes a config, for example "5% drops, 2 hard partitions and 1 leader failure, 20% read". */
function describe({ drops, events, mix }: CourseConfig): string {
  const faults = (
    [
      ["kill_non_leader", "replica failure"],
      ["part_easy", "easy partition"],
      ["part_hard", "hard partition"],
      ["kill_leader", "leader failure"],
    ] as const
  ).flatMap(([type, name]) => {
    const times = events.filter((event) => event.type === type).length;
    return times === 0 ? [] : [`${times} ${name}${times === 1 ? "" : "s"}`];
  });
  const lost = drops === 0 ? "No drops" : `${Math.round(drops * 100)}% drops`;
  return `${lost}, ${faults.join(" and ") || "no failures"}, ${Math.round(mix * 100)}% read`;
}
