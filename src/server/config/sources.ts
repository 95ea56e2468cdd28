// Collects settings from the command line, the environment and a file, in this order of precedence.
import { parse } from "yaml";
import * as z from "zod";
import { readTextFile } from "../../input/index.ts";
import { readArguments } from "./arguments.ts";
import { ServerConfigError } from "./config-error.ts";
import { FLAG_NAMES, isFlagName, kindOf } from "./flags.ts";
import { asksForNothing, FOREIGN_FLAGS, type ForeignFlag, isSwitch } from "./foreign-flags.ts";

/** The text of a setting, and its place, for messages. */
export interface Setting {
  readonly text: string;
  readonly source: string;
}

export interface GatheredSettings {
  readonly settings: ReadonlyMap<string, Setting>;
  /** One line each, for the log. */
  readonly warnings: readonly string[];
}

const ENVIRONMENT_PREFIX = "ETCD_";

/** Collects all settings. Unsupported flags cause warnings, or ServerConfigError. */
export function gatherSettings(
  words: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): GatheredSettings {
  const warnings: string[] = [];
  const line = settle(
    withSource(readArguments(words), (name) => `--${name}`),
    warnings,
  );
  const variables = settle(readEnvironment(environment, warnings), warnings);
  const file = line.get("config-file")?.text || variables.get("config-file")?.text;
  const inFile = file === undefined ? new Map<string, Setting>() : settle(readFile(file), warnings);
  return { settings: new Map([...inFile, ...variables, ...line]), warnings };
}

function withSource(texts: ReadonlyMap<string, string>, sourceOf: (name: string) => string): Map<string, Setting> {
  return new Map([...texts].map(([name, text]) => [name, { text, source: sourceOf(name) }]));
}

/** ETCD_DATA_DIR is --data-dir; an empty variable is ignored. */
function readEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  warnings: string[],
): Map<string, Setting> {
  const settings = new Map<string, Setting>();
  const names = new Map([...FLAG_NAMES, ...FOREIGN_FLAGS.keys()].map((name) => [variableOf(name), name]));
  for (const [variable, text] of Object.entries(environment)) {
    if (!variable.startsWith(ENVIRONMENT_PREFIX) || text === undefined || text === "") continue;
    const name = names.get(variable);
    if (name === undefined) warnings.push(`ignoring the environment variable ${variable}: there is no such flag`);
    else settings.set(name, { text, source: variable });
  }
  return settings;
}

function variableOf(name: string): string {
  return ENVIRONMENT_PREFIX + name.toUpperCase().replaceAll("-", "_");
}

const scalar = z.union([z.string(), z.number(), z.boolean(), z.null()]);
const valueSchema = z.union([scalar, z.array(scalar)]);
const fileSchema = z.record(z.string(), z.union([valueSchema, z.record(z.string(), valueSchema)])).nullable();

/** The sections of etcd's file, with the prefix that makes their keys flags. */
const SECTIONS: Readonly<Record<string, string>> = {
  "client-transport-security": "",
  "peer-transport-security": "peer-",
  "socket-options": "socket-",
};

/** The flags have longer names than these keys of the sections. */
const FLAGS_OF_KEYS: Readonly<Record<string, string>> = {
  "allowed-cn": "client-cert-allowed-cn",
  "allowed-hostname": "client-cert-allowed-hostname",
  "peer-allowed-cn": "peer-cert-allowed-cn",
  "peer-allowed-hostname": "peer-cert-allowed-hostname",
};

function readFile(file: string): Map<string, Setting> {
  const settings = new Map<string, Setting>();
  for (const [key, value] of Object.entries(parseFile(file))) {
    const prefix = SECTIONS[key];
    if (value !== null && typeof value === "object" && !Array.isArray(value)) {
      if (prefix === undefined)
        throw new ServerConfigError(`${file}: "${key}" must be a string, a number, true or false`);
      for (const [inner, text] of Object.entries(value)) add(FLAGS_OF_KEYS[prefix + inner] ?? prefix + inner, text);
    } else if (prefix === undefined) {
      add(key, value);
    }
  }
  return settings;

  function add(name: string, value: FileValue): void {
    if (!isFlagName(name) && !FOREIGN_FLAGS.has(name))
      throw new ServerConfigError(`${file}: there is no setting "${name}" (keelson serve --help lists all)`);
    const text = textOf(name, value);
    if (text !== "") settings.set(name, { text, source: `${name} in ${file}` });
  }
}

type FileValue = z.infer<typeof valueSchema>;

/** The text that a flag would have. etcd reads YAML 1.1, where "yes" and "off" are switches, and durations as nanoseconds. */
function textOf(name: string, value: FileValue): string {
  if (value === null) return "";
  if (Array.isArray(value)) return value.join(",");
  if (typeof value === "number" && isDuration(name)) return `${value}ns`;
  if (isSwitch(name) && /^(yes|on)$/i.test(String(value))) return "true";
  if (isSwitch(name) && /^(no|off)$/i.test(String(value))) return "false";
  return String(value);
}

function isDuration(name: string): boolean {
  const foreign = FOREIGN_FLAGS.get(name);
  if (foreign?.fate === "renamed") return isDuration(foreign.to);
  return isFlagName(name) && kindOf(name) === "duration";
}

function parseFile(file: string): NonNullable<z.infer<typeof fileSchema>> {
  let content: unknown;
  try {
    content = parse(readTextFile(file).replaceAll(/\r\n?/g, "\n")); // the library takes a lone CR for a part of the line
  } catch (error) {
    const why = error instanceof Error ? error.message.split("\n")[0] : String(error);
    throw new ServerConfigError(`cannot read --config-file ${file}: ${why}`);
  }
  const parsed = fileSchema.safeParse(content ?? null);
  if (!parsed.success)
    throw new ServerConfigError(`--config-file ${file} is not a YAML file with one "name: value" per line`);
  return parsed.data ?? {};
}

/** Replaces older names, warns about ignored flags, and refuses the others. */
function settle(settings: ReadonlyMap<string, Setting>, warnings: string[]): Map<string, Setting> {
  const kept = new Map<string, Setting>();
  for (const [name, setting] of settings) {
    const foreign = FOREIGN_FLAGS.get(name);
    if (foreign === undefined) kept.set(name, setting);
    else settleForeign(foreign, setting, { kept, warnings });
  }
  return kept;
}

function settleForeign(
  foreign: ForeignFlag,
  setting: Setting,
  { kept, warnings }: { readonly kept: Map<string, Setting>; readonly warnings: string[] },
): void {
  const { text, source } = setting;
  if (foreign.fate === "renamed") {
    warnings.push(`${source} is now called --${foreign.to}`);
    if (!kept.has(foreign.to)) kept.set(foreign.to, setting);
  } else if (foreign.fate === "ignored") {
    warnings.push(`${source} is ignored: ${foreign.why}`);
  } else if (!asksForNothing(foreign, text)) {
    throw new ServerConfigError(`${source} is not supported: ${foreign.why}`);
  }
}
