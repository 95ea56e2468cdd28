// Extracts the code blocks of a manual page, by section. Page names are relative to docs/operate.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";

const DOCS = path.resolve(import.meta.dirname, "../../../docs/operate");

/** A command and the output that the page shows for it. `shown` is undefined if the page shows no output. */
export interface Step {
  readonly command: string;
  readonly shown: string | undefined;
}

/**
 * A block in `sh` is a script, one in `console` has `$ commands` with their output, and one in `text` is a log message.
 */
export interface Block {
  readonly language: string;
  readonly text: string;
}

/**
 * The blocks of each section that has some, by heading. Text before the first section has the page's title as its
 * heading. Diagrams are omitted, because they contain nothing to run.
 */
export function sectionsOf(page: string): ReadonlyMap<string, readonly Block[]> {
  const sections = new Map<string, Block[]>();
  let heading = "";
  for (const [, title, , language = "", text = ""] of readPage(page).matchAll(
    /^#+ (.*)$|^ *(```|~~~)(.*)\n([\s\S]*?)^ *\2$/gm,
  )) {
    if (title !== undefined) heading = title;
    else if (language !== "mermaid") sections.set(heading, [...(sections.get(heading) ?? []), { language, text }]);
  }
  return sections;
}

function readPage(page: string): string {
  return readFileSync(path.join(DOCS, `${page}.md`), "utf8");
}

/** The blocks of one section, to be taken in the order of the page. */
export class Section {
  /** The section's Markdown up to the next heading, for instructions that are not in a block. */
  readonly text: string;
  readonly #name: string;
  readonly #blocks: Block[];

  constructor(page: string, heading: string) {
    this.#name = `"${heading}" of ${page}.md`;
    this.#blocks = [...(sectionsOf(page).get(heading) ?? assert.fail(`there are no blocks in ${this.#name}`))];
    const parts = readPage(page).split(/^##+ /m);
    this.text = parts.find((part) => part.startsWith(`${heading}\n`)) ?? "";
  }

  next(): Block {
    return this.#blocks.shift() ?? assert.fail(`${this.#name} has no further block`);
  }

  /** Returns the next block for members that use TLS. Its URLs change only if the section says to change them. */
  nextWithTls(): Block {
    const block = this.next();
    return this.text.includes("write `https://`")
      ? { ...block, text: block.text.replaceAll("http://", "https://") }
      : block;
  }

  /** Skips a block that the test cannot run. Fails unless the block starts with `beginning`. */
  skipBlock(beginning: string, reason: string): void {
    assert.ok(this.next().text.startsWith(beginning), `${this.#name} lacks the block to skip ("${reason}")`);
  }

  assertFinished(): void {
    assert.deepEqual(this.#blocks, [], `${this.#name} has blocks that were neither run nor skipped`);
  }
}

export function stepsOf({ language, text }: Block): readonly Step[] {
  if (language === "sh") return [{ command: text, shown: undefined }];
  assert.equal(language, "console");
  assert.ok(text.startsWith("$ "), `output without a command:\n${text}`);
  return text
    .split(/^\$ /m)
    .slice(1)
    .map((step) => {
      const end = step.search(/(?<!\\)\n/);
      return { command: step.slice(0, end), shown: step.slice(end + 1) };
    });
}

/** Compares an output with the page's. A last line `...` on the page stands for any further lines. */
export function assertShown(output: string, shown: string): void {
  const expected = comparableLines(shown);
  const actual = comparableLines(output);
  if (expected.at(-1) === "...") assert.deepEqual(actual.slice(0, expected.length - 1), expected.slice(0, -1));
  else assert.deepEqual(actual, expected);
}

/** The parts of an output that differ between runs. The IDs of the first members and of their cluster don't. */
const VARIABLE = [
  /(?<=took = )\S+/g,
  /(?<=^Member ) *[0-9a-f]+(?= added)/gm,
  /(?<=^Leadership transferred from )[0-9a-f]+/gm,
  /\d+ keys?, revision \d+/g,
  /^term \d+, revision \d+, index \d+$/gm,
];

/** Members are listed in the order of their IDs, and the ID of an added member depends on the time. */
function comparableLines(output: string): readonly string[] {
  const lines = VARIABLE.reduce((text, pattern) => text.replace(pattern, "*"), output)
    .replaceAll(/\w=http:[^,\s"]+(,\w=http:[^,\s"]+)+/g, (members) => members.split(",").sort().join(","))
    .trimEnd()
    .split("\n");
  return lines.every((line) => line.includes(" is healthy: ")) ? lines.sort() : lines;
}
