// Warns about environment variables that resemble a supported variable but are ignored.
import { didYouMean, similarNames } from "../../base/index.ts";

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

/**
 * Returns a warning for each unknown variable that resembles a supported variable. There is no warning if the supported
 * variable is also set, as in a shell profile for both etcdctl versions.
 */
export function misspeltVariables(environment: NodeJS.ProcessEnv): readonly string[] {
  return Object.keys(environment).flatMap((name) => {
    if (!/^(ETCDCTL|KEELSON)_/.test(name) || KNOWN.includes(name) || !environment[name]) return [];
    const renamed = FORMER_NAMES.get(name);
    const suggestions = renamed === undefined ? similarVariables(name) : [renamed];
    if (suggestions.length === 0 || suggestions.some((known) => environment[known])) return [];
    return [`ignoring the environment variable ${name}${didYouMean(suggestions)}`];
  });
}

/**
 * Returns the known variables that `name` may have been meant as. Users who know KEELSON_ENDPOINTS may try
 * KEELSON_USER, so suggest ETCDCTL_USER.
 */
function similarVariables(name: string): readonly string[] {
  const similar = similarNames(name, KNOWN);
  return similar.length > 0 ? similar : KNOWN.filter((known) => known === name.replace(/^KEELSON/, "ETCDCTL"));
}
