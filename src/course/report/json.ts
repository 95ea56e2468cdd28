// The versioned JSON report. The types here and in summary.ts define its fields.

import type { ReportedRun } from "../runner/result/result.ts";
import { type ConfigSummary, summarize } from "./summary.ts";

export const JSON_FORMAT = { format: "keelson-course-report", version: 1 } as const;

/** The whole report. `version` grows when a field changes its meaning or goes; new fields alone do not change it. */
export interface JsonReport {
  readonly format: "keelson-course-report";
  readonly version: 1;
  /** Whether every run passed. */
  readonly passed: boolean;
  readonly summary: readonly ConfigSummary[];
  /** Each run without its operations, which the trace holds. */
  readonly runs: readonly ReportedRun[];
}

/** The JSON report as text, indented, with an end of line at its end. */
export function formatJson(results: readonly ReportedRun[]): string {
  return `${JSON.stringify(jsonReportOf(results), null, 2)}\n`;
}

/** The report of these runs. */
export function jsonReportOf(results: readonly (ReportedRun & { readonly operations?: unknown })[]): JsonReport {
  return {
    ...JSON_FORMAT,
    passed: results.every(({ passed }) => passed),
    summary: summarize(results),
    runs: results.map(({ operations: _, ...run }) => run),
  };
}
