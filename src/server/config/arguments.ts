// A parser of the command line in the syntax of Go's flag package, as in etcd: -name value, --name value, --name=value,
// --switch.
import { didYouMean } from "../../base/index.ts";
import { ServerConfigError } from "./config-error.ts";
import { isKnownName, similarFlags } from "./known-names.ts";
import { quoted } from "./setting.ts";
import { isSwitch } from "./unsupported-flags.ts";
import { parseBool } from "./values.ts";

const FLAG = /^--?([^-=][^=]*)(?:=([\s\S]*))?$/;

/** Maps commonly guessed flag names to the correct flags. */
const SUGGESTED_FLAGS: ReadonlyMap<string, string> = new Map([
  ["port", "listen-client-urls"],
  ["host", "listen-client-urls"],
  ["endpoints", "listen-client-urls"],
  ["peers", "initial-cluster"],
  ["join", "initial-cluster-state=existing"],
  ["cacert", "trusted-ca-file"],
  ["cert", "cert-file"],
  ["key", "key-file"],
]);

/**
 * Returns the raw values by flag name, including unsupported flags. If a flag is repeated, the last value wins. Throws
 * ServerConfigError.
 */
export function readArguments(words: readonly string[]): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  const end = words.at(-1) === "--" ? words.length - 1 : words.length;
  for (let index = 0; index < end; index++) {
    const word = words[index] ?? "";
    const [, name, inlineValue] = FLAG.exec(word) ?? [];
    if (name === undefined)
      throw new ServerConfigError(`${quoted(word)} is not a flag; ${adviceForStrayWord(word, words.slice(0, index))}`);
    requireKnown(name);
    if (inlineValue !== undefined) values.set(name, inlineValue);
    else if (isSwitch(name)) values.set(name, "true");
    else if (index + 1 < words.length) values.set(name, words[++index] ?? "");
    else throw new ServerConfigError(`--${name} needs a value: --${name}=VALUE`);
  }
  return values;
}

function requireKnown(name: string): void {
  if (isKnownName(name)) return;
  const [first = "", ...rest] = name.split(/\s+/);
  if (rest.length > 0 && isKnownName(first))
    throw new ServerConfigError(
      `${quoted(`--${name}`)} was passed as a single argument; write --${first}=${rest.join(" ")}`,
    );
  const suggested = SUGGESTED_FLAGS.get(name);
  const hint = didYouMean((suggested === undefined ? similarFlags(name) : [suggested]).map((flag) => `--${flag}`));
  throw new ServerConfigError(`there is no flag --${name}${hint} (keelson serve --help lists all)`);
}

/** Advice for a word that is neither a flag nor a flag's value; `before` has the words that precede it. */
function adviceForStrayWord(word: string, before: readonly string[]): string {
  const [last = "", lastButOne = ""] = before.toReversed();
  const [, name, inlineValue] = FLAG.exec(last) ?? [];
  const isBareFlag = name !== undefined && inlineValue === undefined;
  if (/^[\u2010-\u2015\u2212]/.test(word)) return "it begins with a typographic dash: type -- instead";
  if (isBareFlag && isSwitch(name) && (parseBool(word) !== undefined || word === "if-new"))
    return `write ${last}=${word}`;
  if (isBareFlag && !isSwitch(name)) return `${lastButOne} is missing its value, so ${last} was read as the value`;
  if (last.endsWith(",")) return "remove the space after the comma";
  if (/\.(ya?ml|json|conf)$/.test(word)) return `write --config-file ${word}`;
  return "flags are --name value or --name=value";
}
