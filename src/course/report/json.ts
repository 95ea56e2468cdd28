// The versioned JSON report. The types here and in summary.ts define its fields.

import type { ReportedRun } from "../runner/result/result.ts";
import { type ConfigSummary, summarize } from "./summary.ts";

export const JSON_FORMAT = { format: "keelson-course-report", version: 1 } as const;

/** The JSON report. `version` is incremented when a field is removed or changes meaning, but not when one is added. */
export interface JsonReport {
  readonly format: "keelson-course-report";
  readonly version: 1;
  /** Whether every run passed. */
  readonly passed: boolean;
  readonly summary: readonly ConfigSummary[];
  /** The run results. Client operations are omitted, because the trace contains them. */
  readonly runs: readonly ReportedRun[];
}

/** Formats the report as indented JSON with a trailing newline. */
export function formatJson(results: readonly ReportedRun[]): string {
  return `${JSON.stringify(jsonReportOf(results), null, 2)}\n`;
}

/** Builds the report object for the given runs. */
export function jsonReportOf(results: readonly (ReportedRun & { readonly operations?: unknown })[]): JsonReport {
  return {
    ...JSON_FORMAT,
    passed: results.every(({ passed }) => passed),
    summary: summarize(results),
    runs: results.map(({ operations: _, ...run }) => run),
  };
}
