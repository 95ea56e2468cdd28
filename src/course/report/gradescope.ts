// The report for Gradescope's autograder: results.json.

import type { Metric, ReportedRun, Tier } from "../runner/result/result.ts";
import { labelledLines, loadSummaryLines, loadWarningLines } from "./diagnosis-lines.ts";
import { formatMetric, METRIC_NAMES } from "./number-format.ts";
import { failureReason } from "./summary.ts";

/** Points for passing every check of a config. */
const CORRECTNESS_POINTS = 4;

/** Points for one metric of a config by its tier; "full" is the maximum, "bonus" exceeds it as extra credit. */
const TIER_POINTS: Readonly<Record<Tier, number>> = { bonus: 1.25, full: 1, partial: 0.5, none: 0 };

interface GradescopeTest {
  readonly name: string;
  readonly score: number;
  readonly max_score: number;
  readonly status: "passed" | "failed" | undefined;
  readonly output: string;
  readonly visibility: "visible";
}

/**
 * Formats results.json. Each config gets one test for correctness and one per metric, with points averaged over its
 * runs. As in the course, a run that fails correctness earns no points for its metrics.
 */
export function formatGradescope(results: readonly ReportedRun[]): string {
  const configs = [...new Set(results.map(({ config }) => config))];
  const passes = results.filter(({ passed }) => passed).length;
  return gradescopeDocument({
    output: [...loadSummaryLines(results), `${passes} of ${results.length} runs passed.`].join("\n"),
    durationMs: results.reduce((sum, { durationMs }) => sum + durationMs, 0),
    tests: configs.flatMap((config) => configTests(results.filter((run) => run.config === config))),
  });
}

/** Serializes a complete results.json document. */
export function gradescopeDocument(summary: {
  readonly output: string;
  readonly durationMs: number;
  readonly tests: readonly GradescopeTest[];
}): string {
  const report = {
    output: summary.output,
    execution_time: Math.round(summary.durationMs / 1000),
    visibility: "visible",
    stdout_visibility: "visible",
    tests: summary.tests,
  };
  return `${JSON.stringify(report, null, 2)}\n`;
}

function configTests(runs: readonly ReportedRun[]): readonly GradescopeTest[] {
  const metrics = new Set(runs.flatMap(({ scores }) => scores.map(({ metric }) => metric)));
  return [correctnessTest(runs), ...[...metrics].map((metric) => metricTest(metric, runs))];
}

function correctnessTest(runs: readonly ReportedRun[]): GradescopeTest {
  return gradescopeTest({
    name: `${configName(runs)}: correctness`,
    points: runs.map(({ passed }) => (passed ? CORRECTNESS_POINTS : 0)),
    maximum: CORRECTNESS_POINTS,
    lines: runs.flatMap((run) => [
      `seed ${run.seed}: ${run.passed ? "passed" : `failed, ${failureReason(run)}`}`,
      ...loadWarningLines(run, "  "),
      ...labelledLines(run, "  "),
    ]),
  });
}

function metricTest(metric: Metric, runs: readonly ReportedRun[]): GradescopeTest {
  const scored = runs.map((run) => ({ run, score: run.scores.find((score) => score.metric === metric) }));
  return gradescopeTest({
    name: `${configName(runs)}: ${METRIC_NAMES[metric]}`,
    points: scored.map(({ run, score }) => (run.passed ? TIER_POINTS[score?.tier ?? "none"] : 0)),
    maximum: TIER_POINTS.full,
    lines: scored.map(({ run, score }) => {
      const earned = run.passed ? (score?.tier ?? "none") : `${score?.tier ?? "none"}, but correctness failed`;
      return `seed ${run.seed}: ${formatMetric(metric, score?.value)} (${earned})`;
    }),
  });
}

/** A test whose score is the mean of its points. */
export function gradescopeTest(test: {
  readonly name: string;
  readonly points: readonly number[];
  readonly maximum: number;
  readonly lines: readonly string[];
}): GradescopeTest {
  const mean = test.points.reduce((sum, points) => sum + points, 0) / test.points.length;
  const score = Math.round(mean * 1000) / 1000;
  return {
    name: test.name,
    score,
    max_score: test.maximum,
    status: score > 0 ? "passed" : "failed",
    output: test.lines.join("\n"),
    visibility: "visible",
  };
}

function configName(runs: readonly ReportedRun[]): string {
  return runs[0]?.config ?? "";
}
