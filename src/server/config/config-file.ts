// The reader of --config-file. The file has etcd's format: flags as keys, and three sections.
import { didYouMean, similarNames } from "../../base/index.ts";
import { InputError } from "../../platform/input/index.ts";
import { readYamlFile, type YamlEntry, YamlError, type YamlScalar } from "../../platform/input/yaml/index.ts";
import { ServerConfigError } from "./config-error.ts";
import { flagKindOf, isFlagName, isNumeric } from "./flags.ts";
import { isKnownName, KNOWN_NAMES, similarFlags } from "./known-names.ts";
import { type GatheredSettings, quoted, type Setting } from "./setting.ts";
import { currentNameOf, isSwitch } from "./unsupported-flags.ts";

/** Maps each section to the prefix that turns its keys into flag names. */
const SECTIONS: ReadonlyMap<string, string> = new Map([
  ["client-transport-security", ""],
  ["peer-transport-security", "peer-"],
  ["socket-options", "socket-"],
]);

/** Maps the section keys whose flags have a different name. */
const FLAG_BY_KEY: ReadonlyMap<string, string> = new Map([
  ["allowed-cn", "client-cert-allowed-cn"],
  ["allowed-hostname", "client-cert-allowed-hostname"],
  ["peer-allowed-cn", "peer-cert-allowed-cn"],
  ["peer-allowed-hostname", "peer-cert-allowed-hostname"],
]);

/** An entry of the file, with the flag that it sets. */
interface FlagEntry extends YamlEntry {
  readonly name: string;
}

interface ReadContext {
  readonly file: string;
  readonly warnings: string[];
}

/**
 * The settings of a file, unsupported flags included. The later of two entries for one flag wins. Throws
 * ServerConfigError.
 */
export function readConfigFile(file: string): GatheredSettings {
  const { entries, warnings } = readConfigYaml(file);
  const context: ReadContext = {
    file,
    warnings: warnings.map(({ line, problem, effect }) => `${file}, line ${line}: ${problem}; ${effect}`),
  };
  const settings = new Map<string, Setting>();
  for (const entry of entries.flatMap((one) => flagEntriesOf(one, context))) {
    const { name, line } = entry;
    const text = flagValueOf(entry, context);
    if (text === "") continue;
    const earlier = settings.get(name)?.text ?? text;
    if (earlier !== text)
      context.warnings.push(`${file}, line ${line}: --${name} is set twice; ${quoted(earlier)} is ignored`);
    settings.set(name, { text, source: `${name} in ${file}` });
  }
  if (settings.size === 0) context.warnings.push(`--config-file ${file} is empty: it has no setting with a value`);
  return { settings, warnings: context.warnings };
}

function readConfigYaml(file: string): ReturnType<typeof readYamlFile> {
  try {
    return readYamlFile(file);
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    const location = error instanceof YamlError ? `${file}, line ${error.line}` : file;
    throw new ServerConfigError(`cannot read --config-file ${location}: ${error.message}`);
  }
}

/** The entry's one value, or the items of its list. */
function scalarsOf({ key, value }: YamlEntry, location: string): readonly YamlScalar[] {
  const items = value.type === "sequence" ? value.items : [value];
  if (items.every((item) => item.type === "scalar")) return items;
  throw new ServerConfigError(`${location}: ${quoted(key)} must be a string, a number, true or false`);
}

/** Returns the flag that a top-level entry sets, or all flags in the entry if it is a section. */
function flagEntriesOf(entry: YamlEntry, context: ReadContext): readonly FlagEntry[] {
  const { key, line, value } = entry;
  const location = `${context.file}, line ${line}`;
  const prefix = SECTIONS.get(key);
  if (prefix === undefined) {
    if (isKnownName(key)) return [{ ...entry, name: key }];
    const hint = didYouMean([...similarNames(key, SECTIONS.keys()), ...similarFlags(key)]);
    throw new ServerConfigError(
      `${location}: there is no setting ${quoted(key)}${hint} (keelson serve --help lists all)`,
    );
  }
  if (value.type === "mapping") return sectionEntriesOf(value.entries, { section: key, prefix }, context);
  if (scalarsOf(entry, location).some((scalar) => (scalar.value ?? "") !== ""))
    context.warnings.push(`${location}: the value of ${key} is ignored; put its keys on indented lines below it`);
  return [];
}

/**
 * Maps the entries of a section to flags. Many published configurations use a flag's full name in a section, such as
 * peer-cert-file instead of cert-file. etcd ignores those keys. Keelson applies them unless the section also has the
 * correct key, so that a member is never less secure than its file intends.
 */
function sectionEntriesOf(
  entries: readonly YamlEntry[],
  { section, prefix }: { readonly section: string; readonly prefix: string },
  { file, warnings }: ReadContext,
): readonly FlagEntry[] {
  const flagOf = (key: string): string => FLAG_BY_KEY.get(prefix + key) ?? prefix + key;
  return entries.flatMap((entry) => {
    const { key, line } = entry;
    if (isKnownName(flagOf(key))) return [{ ...entry, name: flagOf(key) }];
    const location = `${file}, line ${line}`;
    if (!isKnownName(key)) {
      const hint = didYouMean(similarNames(key, keysOfSection(prefix)));
      throw new ServerConfigError(`${location}: there is no setting ${quoted(key)} in ${section}${hint}`);
    }
    const correctKey = keysOfSection(prefix).find((one) => flagOf(one) === key);
    // peer-client-cert-auth is ignored. With a CA file, peer certificates are required anyway. Without one, the flag
    // would reject a configuration that etcd accepts.
    const isIgnored =
      correctKey === undefined || key === "peer-client-cert-auth" || entries.some((other) => other.key === correctKey);
    const advice = correctKey === undefined ? "move it to the top level" : `in this section the key is ${correctKey}`;
    const effect = isIgnored ? "is ignored, as in etcd" : `is read as --${key}, although etcd ignores it`;
    warnings.push(`${location}: ${key} in ${section} ${effect}; ${advice}`);
    return isIgnored ? [] : [{ ...entry, name: key }];
  });
}

/** The keys that a section may have, etcd's own spellings first. */
function keysOfSection(prefix: string): readonly string[] {
  const names = [...FLAG_BY_KEY.keys(), ...KNOWN_NAMES];
  return names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
}

/** Converts the entry's value to a flag value. Returns an empty string if the entry sets nothing. */
function flagValueOf(entry: FlagEntry, { file, warnings }: ReadContext): string {
  const { key, name, line } = entry;
  const location = `${file}, line ${line}`;
  const scalars = scalarsOf(entry, location);
  const flag = currentNameOf(name);
  for (const scalar of scalars) {
    const change = yamlCoercionWarning(flag, scalar);
    if (change !== undefined) warnings.push(`${location}: ${key}: ${change}`);
  }
  return scalars.map((scalar) => scalarText(flag, scalar)).join(",");
}

/**
 * Follows etcd, which reads YAML 1.1: "yes" and "off" are booleans, and a duration without a unit is in nanoseconds.
 */
function scalarText(name: string, { value }: YamlScalar): string {
  const text = String(value ?? "");
  if (typeof value === "number" && isFlagName(name) && flagKindOf(name) === "duration") return `${text}ns`;
  if (isSwitch(name) && /^(y|yes|on)$/i.test(text)) return "true";
  if (isSwitch(name) && /^(n|no|off)$/i.test(text)) return "false";
  return text;
}

/**
 * Returns a warning if YAML parsing changed the value as written. Alternative spellings of numbers and booleans are
 * accepted.
 */
function yamlCoercionWarning(name: string, { value, written }: YamlScalar): string | undefined {
  const text = String(value ?? "");
  if (text === written || !isFlagName(name) || isSwitch(name)) return undefined;
  if (isNumeric(name))
    return /^0\d+$/.test(written) ? `${written} is read as ${text}, but as octal by etcd; remove the zero` : undefined;
  if (value === null) return `YAML reads ${written} as no value, so the line sets nothing`;
  return `YAML reads ${written} as ${text}; write "${written}" in quotes to keep it`;
}
