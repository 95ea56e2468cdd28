// The tier that a run reaches in each graded metric.
import type { CourseConfig } from "../config/config.ts";
import { METRICS, type Metric, type Score, type Statistics, type Tier } from "./result.ts";

/**
 * Scores each metric for which the config has thresholds. If the replicas exchanged no messages, every tier is "none",
 * so that doing nothing earns no credit.
 */
export function scoreRun(config: CourseConfig, statistics: Statistics): Score[] {
  return METRICS.flatMap((metric) => {
    const thresholds = config.tests.benchmarks[metric];
    if (thresholds === undefined) return [];
    const value = metricValue(metric, statistics);
    const [bonus, full, partial] = thresholds;
    const tier = statistics.totalMessages === 0 ? "none" : tierOf(value, { bonus, full, partial });
    return { metric, value, thresholds: { bonus, full, partial }, tier };
  });
}

/** Counts `fail` responses and unanswered requests. Redirects are not failures. */
export function countFailures(statistics: Statistics): number {
  const { getFailures, putFailures, unansweredGets, unansweredPuts } = statistics;
  return getFailures + putFailures + unansweredGets + unansweredPuts;
}

/** A value reaches a tier when it is below its threshold. */
function tierOf(value: number | undefined, { bonus, full, partial }: Score["thresholds"]): Tier {
  if (value === undefined) return "none";
  if (value < bonus) return "bonus";
  if (value < full) return "full";
  return value < partial ? "partial" : "none";
}

function metricValue(metric: Metric, statistics: Statistics): number | undefined {
  switch (metric) {
    case "total_msgs":
      return statistics.totalMessages;
    case "failures":
      return countFailures(statistics);
    case "duplicates":
      return statistics.duplicates;
    case "median_latency":
      return statistics.hopLatency.median === undefined ? undefined : statistics.hopLatency.median / 1000;
  }
}
