// Generates the Markdown blocks of the pages in docs/evidence from stored measurement results.
//
// A block lies between `<!-- begin: NAME -->` and `<!-- end -->`. It says "Not measured yet" until every part (a single
// benchmark or test run) that it needs has a result. Every page also has the block `commands`, which names the page's
// commit and machine, and lists each part's command and duration.
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

/** The code and the machine that all results of a page come from. */
export interface Origin {
  /** The version of the release for which it was measured. */
  readonly release: string;
  readonly commit: string;
  /** The hardware and the Node version. */
  readonly machine: string;
}

/** The fields of a result that the table of commands shows. */
export interface Run {
  /** The command line that reproduces the result in a clone. */
  readonly command: string;
  /** The other product that ran, with the version that it reported. */
  readonly peer?: string;
}

/** The content of docs/evidence/PAGE/results.json. `Results` has one field for each part. */
export interface Measurement<Results> {
  /** Absent before the first measurement. */
  readonly origin?: Origin;
  /** How long each part ran; for a resumed part, only since it was resumed. */
  readonly minutes: Record<string, number>;
  readonly results: Partial<Results>;
}

export interface Block<Results> {
  readonly name: string;
  /** The file that contains the block. Defaults to the page itself. */
  readonly file?: string;
  readonly needs: readonly (keyof Results & string)[];
  /** Returns the block's paragraphs and tables. Results that are not listed in `needs` may be missing. */
  readonly write: (results: Results) => readonly string[];
}

export interface Page<Results> {
  /** The page is docs/evidence/NAME.md, and `npm run NAME` writes it. */
  readonly name: string;
  readonly blocks: readonly Block<Results>[];
}

export function resultsPath(root: string, { name }: { readonly name: string }): string {
  return path.join(root, "docs", "evidence", name, "results.json");
}

/** Reads a page's stored results, which are empty before the first measurement. */
export function readMeasurement<Results>(root: string, page: Page<Results>): Measurement<Results> {
  const file = resultsPath(root, page);
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : { minutes: {}, results: {} };
}

/** Returns the outdated files, each with its regenerated text. Throws if a block's markers are missing. */
export function outdatedFiles<Results>(root: string, page: Page<Results>): ReadonlyMap<string, string> {
  const measurement = readMeasurement(root, page);
  const { origin, results } = measurement;
  const blocks = [commandsBlock(page, measurement), ...page.blocks];
  const outdated = new Map<string, string>();
  for (const [file, own] of Map.groupBy(blocks, (block) => block.file ?? `docs/evidence/${page.name}.md`)) {
    const before = readFileSync(path.join(root, file), "utf8");
    let text = before;
    for (const { name, needs, write } of own) {
      const marked = new RegExp(`(<!-- begin: ${name} -->\n)(?:(?!<!-- begin).)*?(<!-- end -->)`, "s");
      if (!marked.test(text)) throw new Error(`${file} lacks the markers of the block ${name}`);
      const isMeasured = Object.keys(results).length > 0 && needs.every((part) => results[part] !== undefined);
      const paragraphs = isMeasured ? [...write(results as Results)] : ["Not measured yet."];
      if (isMeasured && file === "README.md") paragraphs.push(describeOrigin(origin));
      const body = paragraphs.join("\n\n");
      text = text.replace(marked, (_, begin, end) => `${begin}\n${body}\n\n${end}`);
    }
    if (text !== before) outdated.set(file, text);
  }
  return outdated;
}

/** Rewrites the files that differ from the results. */
export function writePages<Results>(root: string, page: Page<Results>): void {
  for (const [file, text] of outdatedFiles(root, page)) writeFileSync(path.join(root, file), text);
}

/** A Markdown table. Columns of figures are aligned to the right. */
export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const isFigure = (column: number): boolean =>
    column > 0 && rows.every((row) => /^((\**\d|- \/)[-\d.,/ *tof]*|\**even\**)?$/.test(row[column] ?? ""));
  const lineOf = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  const rule = `|${head.map((_, column) => (isFigure(column) ? "---:" : "---")).join("|")}|`;
  return [lineOf(head), rule, ...rows.map(lineOf)].join("\n");
}

/** Formats a number with thousands separators, such as 12,345. */
export function grouped(value: number | string): string {
  return Math.round(Number(value)).toLocaleString("en-US");
}

function commandsBlock<Results>({ name }: Page<Results>, measurement: Measurement<Results>): Block<Results> {
  const { origin, minutes, results } = measurement;
  const write = (): readonly string[] => {
    const rows = Object.entries(results as Record<string, Run>).map(([part, { command, peer = "" }]) => [
      part,
      `\`${command}\``,
      peer,
      minutes[part]?.toFixed(1) ?? "",
    ]);
    const total = Object.values(minutes).reduce((sum, own) => sum + own, 0);
    return [
      `${describeOrigin(origin)} The raw data is in [results.json](${name}/results.json).`,
      markdownTable(["part", "command", "compared with", "minutes"], [...rows, ["total", "", "", total.toFixed(1)]]),
    ];
  };
  return { name: "commands", needs: [], write };
}

export function describeOrigin(origin: Origin | undefined): string {
  const { release, commit, machine } = origin ?? assert.fail("the results have no origin");
  return `Measured for release ${release} at commit ${commit.slice(0, 7)}, on ${machine}.`;
}
