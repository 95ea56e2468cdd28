// Report files: JSON that is replaced atomically, and checked when it is read back.
import { realpathSync, renameSync, statSync, writeFileSync } from "node:fs";
import type * as z from "zod";
import { messageOf, parseJsonInput, printable, UsageError } from "../../base/index.ts";
import { readTextFile } from "../../platform/input/index.ts";

/** A report that is unreadable, or doesn't belong with the others. The message is one line for the user. */
export class ReportError extends UsageError {
  override readonly name = "ReportError";
}

/** A report, and the file that it came from. */
export interface ReportFile<Report = unknown> {
  readonly file: string;
  readonly report: Report;
}

/**
 * Writes a report atomically: a reader finds the old one or the new one, complete, even after a crash of the machine.
 * A link, a device or a pipe is written to, and stays in place.
 */
export function writeReportFile(file: string, report: object): void {
  const text = `${JSON.stringify(report, null, 2)}\n`;
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats?.isFile() === false) return writeFileSync(file, text);
  const target = stats === undefined ? file : realpathSync(file);
  writeFileSync(`${target}.part`, text, { flush: true });
  renameSync(`${target}.part`, target);
}

/**
 * Whether there is something to resume from. A campaign that was killed before its first result leaves an empty file.
 */
export function hasContent(file: string): boolean {
  return (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0;
}

/** Reads a file of JSON. Throws ReportError. */
export function readReportFile(file: string): ReportFile {
  try {
    const text = readTextFile(file);
    if (text !== "") return { file, report: parseJsonInput(text) };
  } catch (error) {
    const problem = messageOf(error).replace(/^not JSON/, "not JSON, or cut off");
    throw new ReportError(`cannot read ${file}: ${printable(problem)}`);
  }
  throw new ReportError(`${file} is empty: its shard is unfinished, and has no result yet; run it with --resume`);
}

/** Checks a report's format and version, and the `fields` that its readers use. Throws ReportError. */
export function checkedReport<Report extends { readonly format: string; readonly version: number }>(
  { file, report }: ReportFile,
  { format, version, fields }: Pick<Report, "format" | "version"> & { readonly fields: z.ZodType },
): ReportFile<Report> {
  const found: Partial<Record<"format" | "version", unknown>> = Object(report);
  if (found.format !== format) throw new ReportError(`${file} is not a ${format}`);
  if (found.version !== version) {
    const other = JSON.stringify(found.version);
    throw new ReportError(`${file} has format version ${other}, not ${version}; use the Keelson version that wrote it`);
  }
  const [issue] = fields.safeParse(report).error?.issues ?? [];
  if (issue !== undefined)
    throw new ReportError(`${file} is damaged: ${printable(issue.path.join("."))}: ${issue.message}`);
  // Return the input, because the schema's output would reorder the fields and drop unknown fields.
  return { file, report: report as Report };
}
