// `keelson merge`: merges shard reports, with the same summary and exit status as an unsharded run.
import { readdirSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { printableCopy, shellWords } from "../../../base/index.ts";
import { asCourseReport, JSON_FORMAT, mergeRuns, REPORT_FORMATS } from "../../../course/report/index.ts";
import {
  asCampaignReport,
  CAMPAIGN_FORMAT,
  mergeReports,
  requireNoUnfinishedCampaign,
} from "../../../lab/campaign/index.ts";
import { mergeError, type ReportFile, readReportFile, writeReportFile } from "../../../lab/shards/index.ts";
import { wantsColors, writeStdout } from "../../../platform/terminal/index.ts";
import { finishRuns, printResults } from "../../course/course.ts";
import { addReport, type ReportRequest, requireReportOutputs } from "../../course/report-flag.ts";
import { ConfigError } from "../../flags.ts";
import { manualPage, programName } from "../../package.ts";
import { formatCampaign } from "../simulate/summary.ts";
import { rejectWrongKind } from "../wrong-kind.ts";

interface MergeFlags {
  readonly report?: readonly ReportRequest[];
  readonly json?: boolean;
}

/** The command `keelson merge`. */
export function mergeCommand(): Command {
  return new Command("merge")
    .description(
      "Merges the reports written by keelson simulate --shard or keelson course --shard into one report and " +
        "summary. Fails if a shard is missing, duplicated or unfinished, or if the shards used different builds or " +
        "settings.",
    )
    .argument("<reports...>", "JSON reports, or directories whose *.json files are reports")
    .option(
      "--report <file>",
      "write the result as JSON; course reports also support junit=FILE and gradescope=FILE; can be repeated",
      (text, earlier?: readonly ReportRequest[]) => addReport(/^\w+=/.test(text) ? text : `json=${text}`, earlier),
    )
    .option("--json", "print the result as JSON")
    .addHelpText("after", HELP)
    .action(async (names: readonly string[], flags: MergeFlags) => merge(names, flags));
}

const HELP = `
Examples:
  keelson merge shards --report merged.json
  keelson merge 1.json 2.json --report gradescope=results.json

Subdirectories are not searched. Include the report of every shard, even one that had nothing to do.
The shards may differ in --jobs, --out and --trace. In a merged report of keelson simulate, times
are the sums over all shards, and rates are those of an average machine.

Exit status: 0 no failures, 1 a seed or run failed, 2 invalid flags or reports
Documentation: ${manualPage("lab/simulator")}`;

async function merge(names: readonly string[], flags: MergeFlags): Promise<void> {
  const files = names.flatMap(expandReportPath);
  for (const file of files) rejectWrongKind(file, { noun: "a report to merge", kinds: ["report"] });
  const parts = files.map(readReportFile);
  const command = producingCommand(parts);
  requireReportOutputs(flags.report ?? [], { json: `a report of keelson ${command}`, inputs: files });
  if (command === "course") await mergeCourse(parts, flags);
  else mergeCampaign(parts, flags);
}

/** Expands a directory to its JSON files. This is useful in containers that have no shell to expand `*.json`. */
function expandReportPath(name: string): readonly string[] {
  if (statSync(name, { throwIfNoEntry: false })?.isDirectory() !== true) return [name];
  const files = readdirSync(name).filter((file) => file.endsWith(".json") && !file.startsWith("."));
  if (files.length === 0) throw new ConfigError(`cannot merge: the directory ${name} has no *.json file`);
  return files.sort().map((file) => path.join(name, file));
}

/** The command that wrote all the reports. */
function producingCommand(parts: readonly ReportFile[]): "simulate" | "course" {
  const reportsWithFormat = (format: string) => parts.filter(({ report }) => Object(report).format === format);
  const campaigns = reportsWithFormat(CAMPAIGN_FORMAT.format);
  const courses = reportsWithFormat(JSON_FORMAT.format);
  const foreign = parts.find((part) => !campaigns.includes(part) && !courses.includes(part));
  if (foreign !== undefined)
    throw mergeError(`${foreign.file} is not a JSON report of keelson simulate or keelson course`);
  const [campaign] = campaigns;
  const [course] = courses;
  if (campaign !== undefined && course !== undefined)
    throw mergeError(
      `mixed commands: ${campaign.file} is from keelson simulate, but ${course.file} is from keelson course`,
    );
  return course === undefined ? "simulate" : "course";
}

function mergeCampaign(parts: readonly ReportFile[], { report: requests = [], json }: MergeFlags): void {
  const other = requests.find(({ format }) => format !== "json");
  if (other !== undefined)
    throw new ConfigError(`--report ${other.format} is for keelson course; these reports are from keelson simulate`);
  const merged = mergeReports(parts.map(asCampaignReport));
  const report = { ...merged, command: `keelson ${shellWords(process.argv.slice(2))}` };
  for (const { file } of requests) requireNoUnfinishedCampaign(file);
  for (const { file } of requests) writeReportFile(file, report);
  const outputOptions = { program: programName(), colors: wantsColors(process.stdout, process.env) };
  writeStdout(
    `${json ? JSON.stringify(report, null, 2) : formatCampaign(printableCopy(report), outputOptions)}\n`,
    outputOptions,
  );
  if (!report.passed) process.exitCode = 1;
}

async function mergeCourse(parts: readonly ReportFile[], { report: requests = [], json }: MergeFlags): Promise<void> {
  const results = mergeRuns(parts.map(asCourseReport));
  for (const { format, file } of requests) writeFileSync(file, REPORT_FORMATS[format](results));
  if (json) {
    writeStdout(REPORT_FORMATS.json(results));
    if (results.some(({ passed }) => !passed)) process.exitCode = 1;
  } else {
    printResults(results);
    await finishRuns(results, {});
  }
}
