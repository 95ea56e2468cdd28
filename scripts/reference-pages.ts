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

const RULE_SECTIONS: readonly { heading: string; family: RuleFamily; introduction: string }[] = [
  { heading: "All systems", family: RUN_RULES, introduction: "These rules apply to every simulation run." },
  {
    heading: "Raft",
    family: RAFT_RULES,
    introduction:
      "These rules cover leader election and log replication (R), membership changes (M), the state machine (S) and durability (D).",
  },
  {
    heading: "Client guarantees",
    family: CLIENT_GUARANTEES,
    introduction: "The `core` and `members` systems check these rules for reads and writes.",
  },
  {
    heading: "Database",
    family: DATABASE_RULES,
    introduction:
      "The `members` system checks these rules. The *reference model* is a simple implementation of the database that replays the committed log.",
  },
  {
    heading: "Client and API",
    family: FULL_RULES,
    introduction:
      "The [`full` system](../internals/simulator.md#the-full-system) checks these rules. The *history* is the sequence of all changes to the store.",
  },
  {
    heading: "Peer transport",
    family: TRANSPORT_RULES,
    introduction:
      "The `full` and `join` systems check these rules. A *working link* connects two running members that have had no recent fault.",
  },
  {
    heading: "Joining",
    family: JOIN_RULES,
    introduction:
      "The [`join` system](../internals/simulator.md#the-join-system) checks these rules. The [joining reference](joining-rules.md) explains `auto`, epochs and the repair budget.",
  },
];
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
  ["docs/reference/rules.md", page("Simulator rules", "src/lab/rules/", rules())],
  ["docs/reference/server-flags.md", page("Server flags", "src/server/config/", flags())],
]);

function rules(): string[] {
  const sections = RULE_SECTIONS.flatMap(({ heading, family, introduction }) => [
    `## ${heading}`,
    introduction,
    markdownTable(
      ["rule", "meaning"],
      Object.entries(family).map(([name, { meaning }]) => [name, meaning]),
    ),
  ]);
  return [
    "A *rule* is a correctness property that the [simulator](../lab/simulator.md) checks. When a seed fails, the report gives the name of the violated rule, which you can look up on this page. The names are fixed identifiers that also appear in traces and scenario files.",
    ...sections,
  ];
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
    "This page lists the flags of `keelson serve`. You can also set each flag [with an environment variable or in a configuration file](../operate/operating.md#settings).";
  return [introduction, ...sections];
}

function page(title: string, source: string, paragraphs: readonly string[]): string {
  return `${[`# ${title}`, `<!-- "npm run fix" writes this page from ${source}. -->`, ...paragraphs].join("\n\n")}\n`;
}

if (import.meta.main)
  for (const [file, text] of REFERENCE_PAGES) writeFileSync(new URL(`../${file}`, import.meta.url), text);
