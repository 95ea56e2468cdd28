// Checks for environment variables that resemble a supported variable.
import { didYouMean, printable, similarNames } from "../../base/index.ts";
import { ConfigError } from "../flags.ts";

const ETCDCTL_NAMES = [
  "API",
  "ENDPOINTS",
  "WRITE_OUT",
  "HEX",
  "DIAL_TIMEOUT",
  "COMMAND_TIMEOUT",
  "USER",
  "PASSWORD",
  "CACERT",
  "CERT",
  "KEY",
  "INSECURE_SKIP_TLS_VERIFY",
  "INSECURE_TRANSPORT",
  "DISCOVERY_SRV",
  "DISCOVERY_SRV_NAME",
  "INSECURE_DISCOVERY",
];
const KNOWN = ["KEELSON_ENDPOINTS", ...ETCDCTL_NAMES.map((name) => `ETCDCTL_${name}`)];

/** Maps the variables of etcdctl v2 to their current names. */
const FORMER_NAMES: ReadonlyMap<string, string> = new Map([
  ["ETCDCTL_PEERS", "ETCDCTL_ENDPOINTS"],
  ["ETCDCTL_CA_FILE", "ETCDCTL_CACERT"],
  ["ETCDCTL_CERT_FILE", "ETCDCTL_CERT"],
  ["ETCDCTL_KEY_FILE", "ETCDCTL_KEY"],
  ["ETCDCTL_USERNAME", "ETCDCTL_USER"],
]);

/** What makes a variable unnecessary, apart from its own flag. */
const ALTERNATIVES: ReadonlyMap<string, readonly string[]> = new Map([
  ["ENDPOINTS", ["KEELSON_ENDPOINTS", "ETCDCTL_DISCOVERY_SRV", "--discovery-srv", "--data-dir"]],
  ["PASSWORD", ["--user"]],
]);

/**
 * Throws ConfigError for a misspelling of a supported variable, unless that setting is also given correctly. Returns a
 * warning for each other variable that may have been meant for this program, but may also belong to another one.
 * `givenFlags` are the flags on the command line, such as "--endpoints".
 */
export function checkVariables(environment: NodeJS.ProcessEnv, givenFlags: readonly string[]): readonly string[] {
  const isGiven = (name: string): boolean => givenFlags.includes(name) || Boolean(environment[name]);
  return Object.keys(environment).flatMap((name) => {
    if (!/^(ETCDCTL|KEELSON)_/.test(name) || KNOWN.includes(name) || !environment[name]) return [];
    const misspelt = spelledLike(name);
    // Users who know KEELSON_ENDPOINTS may try KEELSON_USER.
    const guessed = FORMER_NAMES.get(name) ?? name.replace(/^KEELSON/, "ETCDCTL");
    const suggestions = misspelt.length > 0 ? misspelt : KNOWN.filter((known) => known === guessed);
    // A shell profile for both versions of etcdctl has both names.
    if (suggestions.length === 0 || suggestions.some(isGiven)) return [];
    const problem = `environment variable ${printable(name)}${didYouMean(suggestions)}`;
    if (misspelt.length > 0 && !misspelt.flatMap(alternativesTo).some(isGiven))
      throw new ConfigError(`unknown ${problem}`);
    return [`ignoring the ${problem}`];
  });
}

/**
 * Compares only what follows the prefix, so that a short name such as ETCDCTL_VER or ETCDCTL_PORT doesn't pass for a
 * misspelling. ETCDCTL_API is left out because it has no effect.
 */
function spelledLike(name: string): readonly string[] {
  const setting = settingOf(name);
  const prefix = name.slice(0, name.length - setting.length);
  const settings = KNOWN.filter((known) => known.startsWith(prefix) && known !== "ETCDCTL_API").map(settingOf);
  return similarNames(setting, settings).map((similar) => prefix + similar);
}

function alternativesTo(variable: string): readonly string[] {
  const setting = settingOf(variable);
  return [`--${setting.toLowerCase().replaceAll("_", "-")}`, ...(ALTERNATIVES.get(setting) ?? [])];
}

/** "DIAL_TIMEOUT" for ETCDCTL_DIAL_TIMEOUT. */
function settingOf(variable: string): string {
  return variable.slice(variable.indexOf("_") + 1);
}
