// Scenario files: JSON with a decision on each line, and comments. scenario-schema.ts defines the fields, and
// ../faults/decisions.ts the decisions.

import { messageOf, parseJsonInput, UsageError } from "../../../base/index.ts";
import { raftConfig } from "../../../raft/index.ts";
import { defaultDatabase, defaultSettings, type Scenario } from "../scenario.ts";
import type { RunSettings } from "../settings.ts";
import type { RuleViolation } from "../violation.ts";
import { type ScenarioText, scenarioSchema } from "./scenario-schema.ts";

/** An invalid scenario file. The message names the invalid field and its allowed values. */
class ScenarioFileError extends UsageError {
  override readonly name = "ScenarioFileError";
}

/** The expected outcome of a run. */
export type ExpectedOutcome = "passes" | Pick<RuleViolation, "oracle" | "rule">;

/** A scenario with its expected outcome. */
export interface ScenarioFile {
  readonly scenario: Scenario;
  readonly expect: ExpectedOutcome;
}

/** Serializes a scenario file. `remarks` become comments at the top. */
export function formatScenarioFile(
  { scenario, expect }: ScenarioFile,
  { keelson, remarks = [] }: { readonly keelson: string; readonly remarks?: readonly string[] },
): string {
  const { seed, liveness, settings, decisions } = scenario;
  const fields = [
    ["format", "keelson-scenario"],
    ["version", 1],
    ["keelson", keelson],
    ["seed", seed],
    ...(settings.database === undefined ? [] : [["system", "members"] as const]),
    ["expect", expect],
    ["liveness", liveness],
  ] as const;
  const lines = fields.map(([name, value]) => `  ${JSON.stringify(name)}: ${formatInline(value)},`);
  const different = Object.entries(differingSettings(settings));
  return [
    ...remarks.flatMap((remark) => remark.split("\n")).map((line) => `// ${line}`.trimEnd()),
    "{",
    ...lines,
    formatBlock(
      "settings",
      "{}",
      different.map(([name, value]) => `${JSON.stringify(name)}: ${formatInline(value)}`),
    ),
    `${formatBlock("decisions", "[]", decisions.map(formatInline)).slice(0, -1)}`,
    "}",
    "",
  ].join("\n");
}

/** Parses a scenario file. Throws a ScenarioFileError that names the file, the invalid field and its allowed values. */
export function parseScenarioFile(text: string, file: string): ScenarioFile {
  const parsed = scenarioSchema.safeParse(parseJson(text, file));
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const fieldPath =
      issue?.path.map((step) => (typeof step === "number" ? `[${step}]` : `.${String(step)}`)).join("") ?? "";
    throw new ScenarioFileError(
      `${file}: ${fieldPath.replace(/^\./, "") || "the file"}: ${issue?.message ?? "is malformed"}`,
    );
  }
  const { seed, expect, liveness, decisions } = parsed.data;
  const settings = settingsOf(parsed.data, file);
  for (const [at, decision] of decisions.entries())
    requireNames(decision, { settings, place: `${file}: decisions[${at}]` });
  const current = decisions.filter((decision) => decision.type !== "upgrade");
  return { expect, scenario: { seed, liveness, settings, decisions: current.map(withoutUndefined) } };
}

/** Whether a run had the expected outcome. */
export function isExpected(expect: ExpectedOutcome, violation: RuleViolation | undefined): boolean {
  if (expect === "passes" || violation === undefined) return expect === "passes" && violation === undefined;
  return expect.oracle === violation.oracle && expect.rule === violation.rule;
}

/** Parses JSON with line comments. They are blanked instead of removed, to keep the line numbers in errors correct. */
function parseJson(text: string, file: string): unknown {
  try {
    return parseJsonInput(text.replaceAll(/^[^\S\n]*\/\/.*$/gm, ""));
  } catch (error) {
    throw new ScenarioFileError(`${file}: is ${messageOf(error)}`);
  }
}

const SECTIONS = ["raft", "network", "process", "database", "clients"] as const;

const DEFAULTS = { ...defaultSettings, database: defaultDatabase };

function differingSettings(settings: RunSettings): Record<string, unknown> {
  const { nodes, voters, safetyMs, clocks } = settings;
  const sections = SECTIONS.flatMap((section) => {
    const defaults: Readonly<Record<string, unknown>> = { ...DEFAULTS[section] };
    const isDefault = (name: string, value: unknown) => JSON.stringify(value) === JSON.stringify(defaults[name]);
    const different = Object.entries(settings[section] ?? {}).filter(([name, value]) => !isDefault(name, value));
    return different.length === 0 ? [] : [[section, Object.fromEntries(different)]];
  });
  return {
    nodes,
    ...(voters.join() !== nodes.join() && { voters }),
    safetyMs,
    ...Object.fromEntries(sections),
    ...(Object.keys(clocks).length > 0 && { clocks }),
  };
}

function settingsOf({ settings, system }: ScenarioText, file: string): RunSettings {
  const given = withoutUndefined(settings);
  const letter = system === "members" ? "a" : "n";
  const nodes = given.nodes ?? [1, 2, 3].map((number) => `${letter}${number}`);
  const misnamed = nodes.find((node) => !node.startsWith(letter));
  if (misnamed !== undefined)
    throw new ScenarioFileError(
      `${file}: settings.nodes: ${misnamed}: with the system "${system}" names are ${letter}1, ${letter}2, ...`,
    );
  if (system === "core" && given.database !== undefined)
    throw new ScenarioFileError(`${file}: settings.database: is allowed only with "system": "members"`);
  const voters = given.voters ?? nodes;
  const unknownVoter = voters.find((voter) => !nodes.includes(voter));
  if (unknownVoter !== undefined)
    throw new ScenarioFileError(`${file}: settings.voters: ${unknownVoter} is not one of the nodes`);
  const raft: RunSettings["raft"] = { ...defaultSettings.raft, ...withoutUndefined(given.raft ?? {}) };
  try {
    raftConfig({ ...raft, id: "n1" });
  } catch (error) {
    throw new ScenarioFileError(`${file}: settings.raft: ${messageOf(error)}`);
  }
  return {
    ...defaultSettings,
    nodes,
    voters,
    raft,
    clocks: given.clocks ?? {},
    ...(system === "members" && { database: { ...defaultDatabase, ...withoutUndefined(given.database ?? {}) } }),
    network: { ...defaultSettings.network, ...withoutUndefined(given.network ?? {}) },
    process: { ...defaultSettings.process, ...withoutUndefined(given.process ?? {}) },
    clients: { ...defaultSettings.clients, ...withoutUndefined(given.clients ?? {}) },
    safetyMs: given.safetyMs ?? defaultSettings.safetyMs,
  };
}

/** Rejects unknown names: a typo would otherwise skip the decision silently. */
function requireNames(
  decision: ScenarioText["decisions"][number],
  { settings, place }: { settings: RunSettings; place: string },
): void {
  const clients = Array.from({ length: settings.clients.count }, (_, at) => `c${at + 1}`);
  const named = [
    ...("node" in decision ? [decision.node] : []),
    ...("target" in decision ? [decision.target] : []),
    ...("link" in decision ? decision.link.split(">") : []),
    ...("cut" in decision ? decision.cut.flatMap((link) => link.split(">")) : []),
    ...("client" in decision ? [decision.client] : []),
    ...("nodes" in decision ? decision.nodes.map(({ node }) => node) : []),
    ...("request" in decision && "id" in decision.request ? [decision.request.id] : []),
    ...("changes" in decision ? decision.changes.map(({ id }) => id) : []),
  ];
  const known = [...settings.nodes, ...clients];
  const unknownName = named.find((name) => !known.includes(name));
  if (unknownName !== undefined)
    throw new ScenarioFileError(`${place}: unknown name ${unknownName}; expected one of ${known.join(", ")}`);
}

/** Returns a deep copy without the fields whose value is undefined. */
function withoutUndefined<Fields extends object>(fields: Fields): Present<Fields> {
  return JSON.parse(JSON.stringify(fields));
}

type Present<Fields> = Fields extends object
  ? { [Name in keyof Fields]: Present<Exclude<Fields[Name], undefined>> }
  : Fields;

function formatBlock(name: string, empty: string, lines: readonly string[]): string {
  if (lines.length === 0) return `  "${name}": ${empty},`;
  return `  "${name}": ${empty[0]}\n${lines.map((line) => `    ${line}`).join(",\n")}\n  ${empty[1]},`;
}

/** JSON on one line, with spaces. */
function formatInline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatInline).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{ ${fields.map(([name, each]) => `${JSON.stringify(name)}: ${formatInline(each)}`).join(", ")} }`;
}
