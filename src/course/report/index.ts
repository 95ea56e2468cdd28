// Reports on course runs: tables for people, and JSON, JUnit XML and Gradescope's results.json for programs.

import type { ReportedRun } from "../runner/result/result.ts";
import { formatGradescope } from "./gradescope.ts";
import { formatJson } from "./json.ts";
import { formatJUnit } from "./junit.ts";
import { formatStepsGradescope, formatStepsJson, formatStepsJUnit, type StepsRun } from "./step-formats.ts";

export { diagnosisLines } from "./diagnosis-lines.ts";
export { JSON_FORMAT, type JsonReport } from "./json.ts";
export {
  formatOriginalHeading,
  formatOriginalLine,
  formatOriginalRemarks,
  formatOriginalRow,
  formatOriginalRun,
  formatTimedLine,
} from "./original.ts";
export { asCourseReport, mergeRuns, ShardRuns } from "./shard-report.ts";
export { checklistLine, explanationLines, formatTotals, progressLine, untestedLines } from "./step-text.ts";
export {
  type ConfigSummary,
  type FailedRun,
  type MetricSummary,
  summarize,
} from "./summary.ts";
export { formatRun, formatSummary, type TableOptions } from "./tables.ts";

/** The formatters for `--report FORMAT=FILE`. Each takes all runs and returns the file's contents. */
export const REPORT_FORMATS = {
  json: formatJson,
  junit: formatJUnit,
  gradescope: formatGradescope,
} as const satisfies Readonly<Record<string, (results: readonly ReportedRun[]) => string>>;

/** The name of a report format. */
export type ReportFormat = keyof typeof REPORT_FORMATS;

/** The same formats for `keelson course steps`. */
export const STEP_REPORT_FORMATS: Readonly<Record<ReportFormat, (run: StepsRun) => string>> = {
  json: formatStepsJson,
  junit: formatStepsJUnit,
  gradescope: formatStepsGradescope,
};
export { wilsonInterval } from "../../base/index.ts";
