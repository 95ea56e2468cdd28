// Extracts the metrics of a course run for aggregation across seeds.

import type { Measure, RunSample } from "../../lab/campaign/index.ts";
import { failureReason } from "../report/summary.ts";
import type { Metric, RunResult, Score } from "../runner/result/result.ts";
import { countFailures } from "../runner/result/scoring.ts";

/** The display name of each graded metric. `median_latency` is in seconds in configs, and in ms here. */
const METRIC_LABELS: Readonly<Record<Metric, Measure>> = {
  total_msgs: "messages",
  failures: "failures",
  duplicates: "duplicates",
  median_latency: "hop median ms",
};

/** Returns the verdict, metrics and tiers of a finished run. */
export function sampleOf(run: RunResult): RunSample {
  const { statistics, scores } = run;
  const hop = statistics.hopLatency.median;
  const endToEnd = statistics.endToEndLatency.median;
  return {
    config: run.config,
    seed: run.seed,
    passed: run.passed,
    ...(run.passed ? {} : { reason: failureReason(run) }),
    values: {
      messages: statistics.totalMessages,
      failures: countFailures(statistics),
      duplicates: statistics.duplicates,
      ...(hop !== undefined && { "hop median ms": hop }),
      ...(endToEnd !== undefined && { "end-to-end median ms": endToEnd }),
    },
    tiers: Object.fromEntries(scores.map(({ metric, tier }: Score) => [METRIC_LABELS[metric], tier])),
  };
}
