// A parser of the command line in the syntax of Go's flag package, as in etcd: -name value, --name value, --name=value,
// --switch.
import { didYouMean } from "../../base/index.ts";
import { ServerConfigError } from "./config-error.ts";
import { flagsLike, isKnownName } from "./known-names.ts";
import { quoted } from "./setting.ts";
import { isSwitch } from "./unsupported-flags.ts";
import { parseBool } from "./values.ts";

const FLAG = /^--?([^-=][^=]*)(?:=([\s\S]*))?$/;

/** Maps commonly guessed flag names to the correct flags. */
const FLAGS_MEANT: ReadonlyMap<string, string> = new Map([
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
  const given = new Map<string, string>();
  const end = words.at(-1) === "--" ? words.length - 1 : words.length;
  for (let at = 0; at < end; at++) {
    const word = words[at] ?? "";
    const [, name, assigned] = FLAG.exec(word) ?? [];
    if (name === undefined)
      throw new ServerConfigError(`${quoted(word)} is not a flag; ${adviceForStrayWord(word, words.slice(0, at))}`);
    requireKnown(name);
    if (assigned !== undefined) given.set(name, assigned);
    else if (isSwitch(name)) given.set(name, "true");
    else if (at + 1 < words.length) given.set(name, words[++at] ?? "");
    else throw new ServerConfigError(`--${name} needs a value: --${name}=VALUE`);
  }
  return given;
}

function requireKnown(name: string): void {
  if (isKnownName(name)) return;
  const [first = "", ...rest] = name.split(/\s+/);
  if (rest.length > 0 && isKnownName(first))
    throw new ServerConfigError(
      `${quoted(`--${name}`)} was passed as a single argument; write --${first}=${rest.join(" ")}`,
    );
  const meant = FLAGS_MEANT.get(name);
  const hint = didYouMean((meant === undefined ? flagsLike(name) : [meant]).map((flag) => `--${flag}`));
  throw new ServerConfigError(`there is no flag --${name}${hint} (keelson serve --help lists all)`);
}

/** Advice for a word that is neither a flag nor a flag's value; `before` has the words that precede it. */
function adviceForStrayWord(word: string, before: readonly string[]): string {
  const [last = "", lastButOne = ""] = before.toReversed();
  const [, name, assigned] = FLAG.exec(last) ?? [];
  const isBareFlag = name !== undefined && assigned === undefined;
  if (/^[\u2010-\u2015\u2212]/.test(word)) return "it begins with a typographic dash: type -- instead";
  if (isBareFlag && isSwitch(name) && (parseBool(word) !== undefined || word === "if-new"))
    return `write ${last}=${word}`;
  if (isBareFlag && !isSwitch(name)) return `${lastButOne} is missing its value, so ${last} was read as the value`;
  if (last.endsWith(",")) return "remove the space after the comma";
  if (/\.(ya?ml|json|conf)$/.test(word)) return `write --config-file ${word}`;
  return "flags are --name value or --name=value";
}
