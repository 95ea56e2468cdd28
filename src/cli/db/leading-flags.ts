// etcdctl's flag syntax. Shared flags may precede the command, as in `etcdctl --endpoints=h:1 get k`, and `--flag`
// means `--flag=true`.

/** Boolean flags, which never consume the next argument. */
const BOOLEAN_FLAGS = ["--insecure-skip-tls-verify", "--insecure-transport", "--insecure-discovery"];
const FLAGS_WITH_VALUE = [
  "--endpoints",
  "--data-dir",
  "--write-out",
  "-w",
  "--dial-timeout",
  "--command-timeout",
  "--user",
  "--password",
  "--cacert",
  "--cert",
  "--key",
  "--discovery-srv",
  "--discovery-srv-name",
];

const WITH_SUBCOMMANDS = ["lease", "member", "user", "role", "auth", "endpoint", "snapshot", "alarm"];

/** Appends "=true" to each boolean flag that has no value. */
export function withBooleanValues(words: readonly string[]): readonly string[] {
  const dashes = words.indexOf("--");
  const end = dashes === -1 ? words.length : dashes;
  return words.map((word, index) => (index < end && BOOLEAN_FLAGS.includes(word) ? `${word}=true` : word));
}

/** Moves shared flags that precede the command or subcommand to the end of the arguments, or to just before `--`. */
export function moveGlobalFlags(words: readonly string[]): readonly string[] {
  const moved = moveLeadingFlags(words);
  const [command = "", ...rest] = moved;
  return WITH_SUBCOMMANDS.includes(command) ? [command, ...moveLeadingFlags(rest)] : moved;
}

function moveLeadingFlags(words: readonly string[]): readonly string[] {
  let leading = 0;
  while (leading < words.length) {
    const length = flagLength(words[leading] ?? "");
    if (length === 0) break;
    leading += length;
  }
  if (leading === 0 || leading >= words.length) return words;
  const dashes = words.indexOf("--", leading);
  const end = dashes === -1 ? words.length : dashes;
  return [...words.slice(leading, end), ...words.slice(0, leading), ...words.slice(end)];
}

/** The number of arguments that a shared flag occupies; 0 if this isn't one. */
function flagLength(word: string): number {
  if (FLAGS_WITH_VALUE.includes(word)) return 2;
  const [name = ""] = word.split("=");
  const hasValue = word !== name && [...FLAGS_WITH_VALUE, ...BOOLEAN_FLAGS].includes(name);
  return word === "--hex" || hasValue || /^-w[a-z]+$/.test(word) ? 1 : 0;
}
