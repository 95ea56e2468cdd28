// The syntax of the configuration file: YAML's mappings, with each value as it was written and as YAML reads it.
import { type Document, isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments, type YAMLMap } from "yaml";
import { InputError, readTextFile } from "../../platform/input/index.ts";
import { ServerConfigError } from "./config-error.ts";
import { quoted } from "./setting.ts";

/** `name: 01` has the value 1, and is written "01". */
export interface YamlScalar {
  readonly value: unknown;
  readonly written: string;
}

export type YamlValue =
  /** One scalar, or the elements of a sequence. */
  | { readonly type: "scalars"; readonly scalars: readonly YamlScalar[] }
  | { readonly type: "mapping"; readonly entries: readonly YamlEntry[] };

export interface YamlEntry {
  readonly key: string;
  readonly line: number;
  readonly value: YamlValue;
}

export interface YamlFile {
  /** Only the last entry of a repeated key, as in etcd. */
  readonly entries: readonly YamlEntry[];
  readonly warnings: readonly string[];
}

/** The file's own mapping, and its sections. The limit also ends aliases that refer to their own mapping. */
const DEPTH_MAX = 4;
const MERGE_KEY = "<<";
/** Common in text copied from a web page. It looks like a space, but YAML treats it as a letter. */
const NO_BREAK_SPACE = "\u00a0";
const NO_BREAK_ADVICE = "replace the no-break space (U+00A0) with a space";

/** The entries of a file with one YAML document. Throws ServerConfigError. */
export function readYamlFile(file: string): YamlFile {
  const text = textOf(file);
  const lineCounter = new LineCounter();
  const documents = parseAllDocuments(text, { lineCounter, uniqueKeys: false, prettyErrors: false });
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  // etcd accepts `'a'#remark`. The library reads it in the same way, but reports the missing space.
  const error = documents
    .flatMap(({ errors }) => errors)
    .find(({ message }) => !message.startsWith("Comments must be"));
  if (error !== undefined) {
    const line = lineAt(error.pos[0]);
    const advice = adviceForLine(text.split("\n")[line - 1] ?? "");
    throw new ServerConfigError(`cannot read --config-file ${file}, line ${line}: ${advice ?? error.message}`);
  }
  const [document, second] = documents.filter(({ contents }) => !isScalar(contents) || contents.value !== null);
  if (second !== undefined)
    throw new ServerConfigError(
      `${file}, line ${lineAt(second.range[0])}: a second YAML document begins; remove "---"`,
    );
  if (document === undefined) return { entries: [], warnings: [] };
  if (!isMap(document.contents)) {
    const advice = text.split("\n").map(adviceForLine).find(Boolean);
    const problem = `--config-file ${file} is not a YAML file with one "name: value" per line`;
    throw new ServerConfigError(advice === undefined ? problem : `${problem}; ${advice}`);
  }
  const warnings = document.warnings.map(({ pos, message }) => `${file}, line ${lineAt(pos[0])}: ${message}`);
  return { entries: entriesOf(document.contents, { file, document, lineAt, warnings, depth: 1 }), warnings };
}

function textOf(file: string): string {
  try {
    return readTextFile(file).replaceAll("\r", "\n"); // the library takes a lone CR for a part of the line
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new ServerConfigError(`cannot read --config-file ${file}: ${error.message}`);
  }
}

/** Advice for the usual ways in which a line fails to be YAML. */
function adviceForLine(line: string): string | undefined {
  if (/^\s*(export\s+)?ETCD_\w+=/.test(line))
    return "it sets environment variables: load it with EnvironmentFile= or the shell, not with --config-file";
  if (line.includes(NO_BREAK_SPACE)) return NO_BREAK_ADVICE;
  if (line.startsWith("```")) return "remove the Markdown fence";
  if (/^ *\t/.test(line)) return "indent with spaces, not tabs";
  if (/^\s*[\w-]+:[^\s/]/.test(line)) return "put a space after the colon";
  if (/^\s*[\w-]+\s*=/.test(line)) return 'write "name: value", not "name=value"';
  if (/^\s*[\w-]+:\s+[*@%`]/.test(line)) return "put the value in quotes";
  return undefined;
}

interface Reading {
  readonly file: string;
  readonly document: Document;
  readonly lineAt: (offset: number) => number;
  readonly warnings: string[];
  readonly depth: number;
}

/** A mapping's own keys override those that `<<` merges into it. */
function entriesOf(mapping: YAMLMap, reading: Reading): readonly YamlEntry[] {
  const { file, lineAt, warnings } = reading;
  const entries = new Map<string, YamlEntry>();
  const merged: YamlEntry[] = [];
  for (const pair of mapping.items) {
    const keyNode = isScalar(pair.key) ? pair.key : undefined;
    const key = keyNode?.source ?? String(pair.key);
    const line = lineAt((keyNode ?? mapping).range?.[0] ?? 0);
    if (key.includes(NO_BREAK_SPACE)) throw new ServerConfigError(`${file}, line ${line}: ${NO_BREAK_ADVICE}`);
    const value = yamlValueOf(pair.value, reading);
    if (value === undefined)
      throw new ServerConfigError(`${file}, line ${line}: ${quoted(key)} must be a string, a number, true or false`);
    const earlier = entries.get(key);
    if (earlier !== undefined)
      warnings.push(`${file}, line ${line}: ${quoted(key)} is repeated; line ${earlier.line} is ignored`);
    if (key === MERGE_KEY && value.type === "mapping") merged.push(...value.entries);
    else entries.set(key, { key, line, value });
  }
  return [...merged.filter(({ key }) => !entries.has(key)), ...entries.values()];
}

/** Undefined for a value that no setting can have: a nested sequence, or an alias without an anchor. */
function yamlValueOf(given: unknown, reading: Reading): YamlValue | undefined {
  const resolved = (node: unknown): unknown => (isAlias(node) ? node.resolve(reading.document) : node);
  const node = resolved(given);
  if (isMap(node)) {
    if (reading.depth === DEPTH_MAX) return undefined;
    return { type: "mapping", entries: entriesOf(node, { ...reading, depth: reading.depth + 1 }) };
  }
  const elements = node === null ? [] : isSeq(node) ? node.items.map(resolved) : [node];
  if (!elements.every(isScalar)) return undefined;
  return { type: "scalars", scalars: elements.map(({ value, source }) => ({ value, written: source ?? "" })) };
}
