// The flag --report FORMAT=FILE, and the checks of the paths that a command will write to.
import { accessSync, constants, existsSync, mkdirSync, statSync } from "node:fs";
import path from "node:path";
import { InvalidArgumentError, Option } from "commander";
import { messageOf } from "../../base/index.ts";
import { REPORT_FORMATS, type ReportFormat } from "../../course/report/index.ts";
import { ConfigError } from "../flags.ts";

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

/** Reports a bad path before the runs instead of after them. Creates missing directories. */
export function requireWritable(flag: string, file: string): void {
  if (file === "") throw new ConfigError(`${flag}: the file name is empty`);
  requireDirectory(`${flag} ${file}: directory`, path.dirname(path.resolve(file)));
  if (existsSync(file) && statSync(file).isDirectory()) throw new ConfigError(`${flag} ${file}: this is a directory`);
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
