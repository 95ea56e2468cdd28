// Parses the table that a benchmark or test prints, and formats it for an evidence page.
import assert from "node:assert/strict";
import { grouped, markdownTable, type Run } from "./blocks.ts";
import { type CommandOptions, Refusal, runCommand } from "./part.ts";

export interface Tabulated extends Run {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The lines after the table. */
  readonly notes: readonly string[];
  /** Whether the command exited with status 1. */
  readonly hasFailed: boolean;
}

/** Runs a command that prints one table, in Markdown or with box borders. Throws Refusal if it prints none. */
export async function tableFrom(command: string, options?: CommandOptions): Promise<Tabulated> {
  const { stdout, hasFailed } = await runCommand(command, options);
  const lines = stdout.split("\n");
  const isRow = (line: string): boolean => /^[|│] /.test(line);
  const [head, ...rows] = lines.filter(isRow).map((line) =>
    line
      .split(/[|│]/)
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  if (head === undefined || rows.length === 0) throw new Refusal(`\`${command}\` printed no table:\n${stdout}`);
  const notes = lines.slice(lines.findLastIndex(isRow) + 1).filter((line) => /\w/.test(line));
  return { command, head, rows, notes, hasFailed };
}

/** Returns a row's cell in the named column. Throws if the table has no such column. */
export function cellOf({ command, head }: Tabulated, row: readonly string[], column: string): string {
  return row[head.indexOf(column)] ?? assert.fail(`${command} printed no column "${column}"`);
}

/** The number at the beginning of a cell such as "1,234" or "3 (1) of 80"; NaN if there is none. */
export function numberIn(cell = ""): number {
  return Number.parseFloat(cell.replaceAll(",", ""));
}

/** Formats the first column and the named columns in Markdown. */
export function formatTable(table: Tabulated, columns: readonly string[]): string {
  const head = [...table.head.slice(0, 1), ...columns];
  const rows = table.rows.map((row) => head.map((column) => cellOf(table, row, column).replace(/^\d+$/, grouped)));
  return markdownTable(head, rows);
}
