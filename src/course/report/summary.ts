// The summary of repeated runs, per config.

import { type Interval, median, wilsonInterval } from "../../base/index.ts";
import type { Metric, ReportedRun, Tier } from "../runner/result/result.ts";

/** One metric over all runs of a config. */
export interface MetricSummary {
  readonly metric: Metric;
  /** Mean over the runs that have a value; for median_latency the median of the medians, in seconds. */
  readonly value: number | undefined;
  /** The lowest tier of any run. */
  readonly worstTier: Tier;
}

/** A failed run and its replay command. */
export interface FailedRun extends Pick<ReportedRun, "busyMachine"> {
  readonly seed: string;
  /** The first check that failed, in one line. */
  readonly reason: string;
  /** Descriptions of the failures. Empty if the run was not diagnosed. */
  readonly failures: readonly string[];
  /** The most important cause, where one is known. */
  readonly cause: string | undefined;
  readonly replay: string | undefined;
}

/** One kind of warning in the runs of a config. */
export interface WarningSummary {
  /** The number of runs with this warning. */
  readonly runs: number;
  /** The seed of the first such run. `replica` and `text` come from that run's warning. */
  readonly seed: string;
  readonly replica: string | undefined;
  readonly text: string;
}

/** All runs of one config. */
export interface ConfigSummary {
  readonly config: string;
  readonly runs: number;
  readonly passes: number;
  /** Wilson's score interval for the fraction of runs that pass. */
  readonly passRate: Interval;
  /** In the order of the runs' scores. */
  readonly metrics: readonly MetricSummary[];
  /** Median over the runs of their median end-to-end latency, in ms. */
  readonly endToEndMedianMs: number | undefined;
  readonly failed: readonly FailedRun[];
  readonly warnings: readonly WarningSummary[];
}

/** Summarizes runs by config, in order of first appearance. */
export function summarize(results: readonly ReportedRun[]): readonly ConfigSummary[] {
  const configs = Map.groupBy(results, ({ config }) => config);
  return [...configs].map(([config, runs]) => summarizeConfig(config, runs));
}

function summarizeConfig(config: string, runs: readonly ReportedRun[]): ConfigSummary {
  const passes = runs.filter(({ passed }) => passed).length;
  const metrics = new Set(runs.flatMap(({ scores }) => scores.map(({ metric }) => metric)));
  return {
    config,
    runs: runs.length,
    passes,
    passRate: wilsonInterval({ successes: passes, trials: runs.length }),
    metrics: [...metrics].map((metric) => summarizeMetric(metric, runs)),
    endToEndMedianMs: median(runs.flatMap(({ statistics }) => statistics.endToEndLatency.median ?? [])),
    failed: runs.filter(({ passed }) => !passed).map(failedRun),
    warnings: summarizeWarnings(runs),
  };
}

function summarizeMetric(metric: Metric, runs: readonly ReportedRun[]): MetricSummary {
  const scores = runs.flatMap((run) => run.scores.filter((score) => score.metric === metric));
  const values = scores.flatMap(({ value }) => value ?? []);
  return {
    metric,
    value: metric === "median_latency" ? median(values) : mean(values),
    worstTier: lowestTier(scores.map(({ tier }) => tier)),
  };
}

/** Groups warnings by code across all replicas and runs. */
function summarizeWarnings(runs: readonly ReportedRun[]): WarningSummary[] {
  const kinds = new Map<string, WarningSummary>();
  for (const { seed, verdicts } of runs) {
    const warnings = verdicts.filter(({ severity }) => severity === "warning");
    for (const code of new Set(warnings.map((warning) => warning.code))) {
      const first = warnings.find((warning) => warning.code === code);
      const known = kinds.get(code) ?? { runs: 0, seed, replica: first?.replica, text: first?.text ?? "" };
      kinds.set(code, { ...known, runs: known.runs + 1 });
    }
  }
  return [...kinds.values()];
}

function failedRun(run: ReportedRun): FailedRun {
  const { seed, busyMachine, failures = [], causes, replay } = run;
  return {
    seed,
    ...(busyMachine && { busyMachine }),
    reason: failureReason(run),
    failures,
    cause: causes?.[0]?.text,
    replay,
  };
}

/** Why a run failed, in one line: its first failed check, and how many more there are. */
export function failureReason({ checks }: ReportedRun): string {
  const failed = checks.filter(({ passed }) => !passed);
  const first = failed[0];
  if (first === undefined) return "failed without a failed check";
  const others = failed.length === 1 ? "" : ` (and ${failed.length - 1} more)`;
  return `${first.name}: ${first.detail.split("\n")[0]}${others}`;
}

const TIERS_FROM_WORST: readonly Tier[] = ["none", "partial", "full", "bonus"];

function lowestTier(tiers: readonly Tier[]): Tier {
  return TIERS_FROM_WORST.find((tier) => tiers.includes(tier)) ?? "none";
}

function mean(values: readonly number[]): number | undefined {
  return values.length === 0 ? undefined : values.reduce((sum, value) => sum + value, 0) / values.length;
}
