// The generated blocks of a page, and the results that they are written from.
//
// A block lies between `<!-- begin: NAME -->` and `<!-- end -->`. It is rewritten once all parts that it needs have a result. Until then
// it keeps its text, and the block `commit` says so. Before the first result, no block changes.
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

/** The content of docs/PAGE/results.json. `Results` has one field for each part. */
export interface Measurement<Results> {
  readonly commit: string;
  /** The Node version and, for a timed page, the processor. */
  readonly machine: string;
  readonly results: Partial<Results>;
}

export interface Block<Results> {
  readonly name: string;
  /** Default: the page. */
  readonly file?: string;
  readonly needs: readonly (keyof Results & string)[];
  /** Its paragraphs and tables. It may read only the results that it needs. */
  readonly write: (results: Results) => readonly string[];
}

export interface Page<Results> {
  /** The page is docs/NAME.md, and `npm run NAME` writes it. */
  readonly name: string;
  /** Whether its results depend on the speed of the machine. */
  readonly isTimed: boolean;
  readonly blocks: readonly Block<Results>[];
}

export function resultsFileOf(root: string, { name }: { readonly name: string }): string {
  return path.join(root, "docs", name, "results.json");
}

/** Undefined before the first measurement. */
export function readMeasurement<Results>(root: string, page: Page<Results>): Measurement<Results> | undefined {
  const file = resultsFileOf(root, page);
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : undefined;
}

/** The files that differ from the results, each with its right text. Throws if a block's markers are missing. */
export function outdatedFiles<Results>(root: string, page: Page<Results>): ReadonlyMap<string, string> {
  const measurement = readMeasurement(root, page);
  const results: Partial<Results> = measurement?.results ?? {};
  const blocks = [commitBlock(page, measurement), ...page.blocks];
  const outdated = new Map<string, string>();
  for (const [file, own] of Map.groupBy(blocks, (block) => block.file ?? `docs/${page.name}.md`)) {
    const before = readFileSync(path.join(root, file), "utf8");
    let text = before;
    for (const { name, needs, write } of own) {
      const marked = new RegExp(`(<!-- begin: ${name} -->\n)(?:(?!<!-- begin).)*?(<!-- end -->)`, "s");
      if (!marked.test(text)) throw new Error(`${file} lacks the markers of the block ${name}`);
      if (Object.keys(results).length === 0 || needs.some((part) => results[part] === undefined)) continue;
      const body = write(results as Results).join("\n\n");
      text = text.replace(marked, (_, begin, end) => `${begin}\n${body}\n\n${end}`);
    }
    if (text !== before) outdated.set(file, text);
  }
  return outdated;
}

/** A Markdown table. Columns of figures are aligned to the right. */
export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const isFigure = (column: number): boolean =>
    column > 0 && rows.every((row) => /^(\**\d[\d.,/ *tof]*)?$/.test(row[column] ?? ""));
  const lineOf = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  const rule = `|${head.map((_, column) => (isFigure(column) ? "---:" : "---")).join("|")}|`;
  return [lineOf(head), rule, ...rows.map(lineOf)].join("\n");
}

/** Such as 12,345. */
export function grouped(value: number | string): string {
  return Math.round(Number(value)).toLocaleString("en-US");
}

function commitBlock<Results>({ name, blocks }: Page<Results>, measurement?: Measurement<Results>): Block<Results> {
  const write = (): readonly string[] => {
    const missing = new Set(blocks.flatMap(({ needs }) => needs).filter((part) => !measurement?.results[part]));
    const source = `[\`npm run ${name}\`](../CONTRIBUTING.md#measurements) wrote the figures from [its results](${name}/results.json).`;
    return [
      `Measured at commit ${measurement?.commit.slice(0, 7)}, on ${measurement?.machine}. ${source}`,
      ...(missing.size === 0
        ? []
        : [
            `Not measured at this commit yet: ${[...missing].join(", ")}. Sections that need these parts show an earlier run.`,
          ]),
    ];
  };
  return { name: "commit", needs: [], write };
}
