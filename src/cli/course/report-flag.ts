// The flag --report FORMAT=FILE, and the checks of the paths that a command will write to.
import { accessSync, constants, mkdirSync } from "node:fs";
import { InvalidArgumentError, Option } from "commander";
import { messageOf } from "../../base/index.ts";
import { REPORT_FORMATS, type ReportFormat } from "../../course/report/index.ts";
import type { OutputKind } from "../../lab/trace/index.ts";
import { ConfigError } from "../flags.ts";
import { requireOutput } from "../output-file.ts";

export interface ReportRequest {
  readonly format: ReportFormat;
  readonly file: string;
}

/** The flag --report. */
export function reportOption(): Option {
  const help = "write a report: json=FILE, junit=FILE or gradescope=FILE; can be repeated";
  return new Option("--report <format=file>", help).argParser(addReport);
}

/** Parses a --report value and appends it to the earlier values. */
export function addReport(text: string, earlier: readonly ReportRequest[] = []): readonly ReportRequest[] {
  const [format = "", ...rest] = text.split("=");
  const file = rest.join("=");
  if (!isReportFormat(format) || file === "") {
    throw new InvalidArgumentError(`Allowed: ${Object.keys(REPORT_FORMATS).join("=FILE, ")}=FILE.`);
  }
  return [...earlier, { format, file }];
}

function isReportFormat(text: string): text is ReportFormat {
  return Object.hasOwn(REPORT_FORMATS, text);
}

/** Throws ConfigError unless every report may be written. `json` is the kind of the command's JSON report. */
export function requireReportOutputs(
  reports: readonly ReportRequest[],
  { json, inputs = [] }: { readonly json: OutputKind; readonly inputs?: readonly string[] },
): void {
  const kinds = { json, junit: "a JUnit report", gradescope: "a Gradescope report" } as const;
  for (const { format, file } of reports)
    requireOutput(file, { flag: "--report", kinds: [kinds[format]], inputs, createsDirectory: true });
}

/** Creates the directory if it is missing. */
export function requireDirectory(flag: string, directory: string): void {
  if (directory === "") throw new ConfigError(`${flag}: the directory name is empty`);
  try {
    mkdirSync(directory, { recursive: true });
    accessSync(directory, constants.W_OK);
  } catch (error) {
    throw new ConfigError(`${flag} ${directory}: ${messageOf(error)}`);
  }
}
