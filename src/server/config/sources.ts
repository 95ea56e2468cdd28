// The sources of settings, in order of precedence: the command line, the environment, a file.
import { didYouMean, similarNames } from "../../base/index.ts";
import { readArguments } from "./arguments.ts";
import { ServerConfigError } from "./config-error.ts";
import { readConfigFile } from "./config-file.ts";
import { FLAG_NAMES } from "./flags.ts";
import { KNOWN_NAMES } from "./known-names.ts";
import type { GatheredSettings, Setting } from "./setting.ts";
import { asksForDefault, disablesFeature, UNSUPPORTED_FLAGS } from "./unsupported-flags.ts";

type Environment = Readonly<Record<string, string | undefined>>;

const ENVIRONMENT_PREFIX = "ETCD_";

/** Collects all settings. Unsupported flags cause warnings, or ServerConfigError. */
export function gatherSettings(words: readonly string[], environment: Environment): GatheredSettings {
  const commandLine = resolveUnsupported(readCommandLine(words));
  const variables = resolveUnsupported(readEnvironment(environment));
  const file = commandLine.settings.get("config-file")?.text || variables.settings.get("config-file")?.text;
  const sources = [commandLine, variables, ...(file === undefined ? [] : [resolveUnsupported(readConfigFile(file))])];
  const settings = new Map(sources.toReversed().flatMap((source) => [...source.settings]));
  rejectMisspelledVariables(environment, settings);
  return {
    settings: new Map([...settings].filter(([name, { text }]) => !asksForDefault(name, text))),
    warnings: sources.flatMap(({ warnings }) => warnings),
  };
}

function readCommandLine(words: readonly string[]): GatheredSettings {
  const settings = new Map([...readArguments(words)].map(([name, text]) => [name, { text, source: `--${name}` }]));
  return { settings, warnings: [] };
}

/** ETCD_DATA_DIR is --data-dir; an empty variable is ignored. */
function readEnvironment(environment: Environment): GatheredSettings {
  const settings = new Map<string, Setting>();
  const warnings: string[] = [];
  const names = new Map(KNOWN_NAMES.map((name) => [variableOf(name), name]));
  for (const [variable, text] of Object.entries(environment)) {
    if (!variable.startsWith(ENVIRONMENT_PREFIX) || text === undefined || text === "") continue;
    const name = names.get(variable);
    if (name === undefined) {
      const hint = didYouMean(similarNames(variable, names.keys()));
      warnings.push(`ignoring the environment variable ${variable}: there is no such flag${hint}`);
    } else {
      settings.set(name, {
        text: name === "initial-cluster" ? expandVariables(text, environment) : text,
        source: variable,
      });
    }
  }
  return { settings, warnings };
}

/**
 * Throws ServerConfigError for a variable such as ETCD_DATADIR, unless its setting is also given correctly. Only case
 * and separators may differ, because Kubernetes and other tools set similar names, such as ETCD_PORT and ETCD_NAMES.
 */
function rejectMisspelledVariables(environment: Environment, settings: ReadonlyMap<string, Setting>): void {
  const lettersOf = (variable: string): string => variable.toUpperCase().replaceAll(/[-_.]/g, "");
  const unset = FLAG_NAMES.filter((name) => !settings.has(name)).map(variableOf);
  const byLetters = new Map(unset.map((variable) => [lettersOf(variable), variable]));
  for (const [variable, text] of Object.entries(environment)) {
    const meant = byLetters.get(lettersOf(variable));
    if (text && meant !== undefined)
      throw new ServerConfigError(`unknown environment variable ${variable}${didYouMean([meant])}`);
  }
}

/**
 * Expands $(NAME) references to environment variables. Kubernetes does this for values in a pod spec, but not for
 * values from a ConfigMap. The Helm chart keeps the initial members in a ConfigMap, and their URLs must use the pod's
 * namespace. Otherwise, manifests copied to another namespace would connect to the original cluster.
 */
function expandVariables(text: string, environment: Environment): string {
  return text.replace(/\$\((\w+)\)/g, (reference, name: string) => {
    const value = environment[name];
    if (!value) throw new ServerConfigError(`ETCD_INITIAL_CLUSTER contains ${reference}, but ${name} is not set`);
    return value;
  });
}

function variableOf(name: string): string {
  return ENVIRONMENT_PREFIX + name.toUpperCase().replaceAll("-", "_");
}

/** Replaces older names, warns about ignored flags, and refuses the others. */
function resolveUnsupported(given: GatheredSettings): GatheredSettings {
  const settings = new Map<string, Setting>();
  const warnings = [...given.warnings];
  for (const [name, setting] of given.settings) {
    const { text, source } = setting;
    const unsupported = UNSUPPORTED_FLAGS.get(name);
    if (unsupported === undefined) {
      settings.set(name, setting);
    } else if (unsupported.handling === "renamed") {
      warnings.push(`${source} is now called --${unsupported.to}`);
      if (!settings.has(unsupported.to)) settings.set(unsupported.to, setting);
    } else if (unsupported.handling === "ignored") {
      warnings.push(`${source} is ignored: ${unsupported.why}`);
    } else if (unsupported.replacedBy !== undefined && given.settings.get(unsupported.replacedBy)?.text) {
      warnings.push(`${source} is ignored: --${unsupported.replacedBy} replaces it`);
    } else if (!disablesFeature(unsupported, text)) {
      throw new ServerConfigError(`${source} is not supported: ${unsupported.why}`);
    }
  }
  return { settings, warnings };
}
