// The pages of the reference that are generated from the code. `npm run fix` writes them, and a test compares them.
import { writeFileSync } from "node:fs";
import { CLIENT_GUARANTEES } from "../src/lab/rules/clients.ts";
import { DATABASE_RULES } from "../src/lab/rules/database.ts";
import { FULL_RULES } from "../src/lab/rules/full.ts";
import { JOIN_RULES } from "../src/lab/rules/join.ts";
import { RAFT_RULES } from "../src/lab/rules/raft.ts";
import type { RuleFamily } from "../src/lab/rules/rule.ts";
import { RUN_RULES } from "../src/lab/rules/run.ts";
import { TRANSPORT_RULES } from "../src/lab/rules/transport.ts";
import { FLAGS } from "../src/server/config/flags.ts";
import { markdownTable } from "./evidence/blocks.ts";

const FAMILIES: Readonly<Record<string, RuleFamily>> = {
  "Every run": RUN_RULES,
  Raft: RAFT_RULES,
  "Guarantees for clients": CLIENT_GUARANTEES,
  "The database": DATABASE_RULES,
  "The full system": FULL_RULES,
  "The transport": TRANSPORT_RULES,
  Joining: JOIN_RULES,
};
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
  ["docs/reference/rules.md", page("Rules of the simulator", "src/lab/rules/", rules())],
  ["docs/reference/server-flags.md", page("Server flags", "src/server/config/", flags())],
]);

function rules(): string[] {
  const sections = Object.entries(FAMILIES).flatMap(([heading, family]) => [
    `## ${heading}`,
    markdownTable(
      ["rule", "meaning"],
      Object.entries(family).map(([name, { meaning }]) => [name, meaning]),
    ),
  ]);
  return ["A failing seed of the [simulator](../lab/simulator.md) names the rule that it has broken.", ...sections];
}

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
    "These are the flags of `keelson serve`. Each can also be [an environment variable or a key in a file](../operate/operating.md#settings).";
  return [introduction, ...sections];
}

function page(title: string, source: string, paragraphs: readonly string[]): string {
  return `${[`# ${title}`, `<!-- "npm run fix" writes this page from ${source}. -->`, ...paragraphs].join("\n\n")}\n`;
}

if (import.meta.main)
  for (const [file, text] of REFERENCE_PAGES) writeFileSync(new URL(`../${file}`, import.meta.url), text);
