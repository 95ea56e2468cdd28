// The pages of the reference that are generated from the code. `npm run fix` writes them, and a test compares them.
import { readFileSync, writeFileSync } from "node:fs";
import { FLAGS } from "../src/server/config/flags.ts";
import { clientReference } from "./client-reference.ts";
import { markdownTable } from "./evidence/blocks.ts";

const CLIENT_PAGE = "docs/reference/client-api.md";
const FLAG_GROUPS = {
  member: "Member",
  cluster: "Cluster",
  limits: "Limits",
  http: "HTTP",
  security: "Security",
  log: "Log",
};

/** The text of each page, by its path. */
export const REFERENCE_PAGES: ReadonlyMap<string, string> = new Map([
  [CLIENT_PAGE, withGeneratedEnd(CLIENT_PAGE, "src/client/", clientReference())],
  ["docs/reference/server-flags.md", page("Server flags", "src/server/config/", flags())],
]);

function flags(): string[] {
  const sections = Object.entries(FLAG_GROUPS).flatMap(([group, heading]) => {
    const own = Object.entries(FLAGS).filter(([, flag]) => flag.group === group);
    const rows = own.map(([name, flag]) => {
      // Where the default value stands for something else, such as 0 for "never", the help says so.
      const [meaning = "", described] = flag.help.replaceAll(/[|*<]/g, "\\$&").split("; default: ");
      return [`\`--${name}\``, described ?? (flag.default && `\`${flag.default}\``), meaning];
    });
    return [`## ${heading}`, markdownTable(["flag", "default", "meaning"], rows)];
  });
  const introduction =
    "This page lists the flags of `keelson serve`. You can also set each flag [with an environment variable or in a configuration file](../operate/operating.md#settings).";
  return [introduction, ...sections];
}

function page(title: string, source: string, paragraphs: readonly string[]): string {
  return `${[`# ${title}`, `<!-- "npm run fix" writes this page from ${source}. -->`, ...paragraphs].join("\n\n")}\n`;
}

/** Returns a handwritten page, in which `paragraphs` replace everything after the comment that names `source`. */
function withGeneratedEnd(file: string, source: string, paragraphs: readonly string[]): string {
  const marker = `<!-- "npm run fix" writes the rest of this page from ${source}. -->`;
  const text = readFileSync(urlOf(file), "utf8");
  if (!text.includes(marker)) throw new Error(`${file} lacks the line ${marker}`);
  return `${text.slice(0, text.indexOf(marker))}${[marker, ...paragraphs].join("\n\n")}\n`;
}

function urlOf(file: string): URL {
  return new URL(`../${file}`, import.meta.url);
}

if (import.meta.main) for (const [file, text] of REFERENCE_PAGES) writeFileSync(urlOf(file), text);
