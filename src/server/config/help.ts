// The list of flags, for `keelson serve --help`.
import { FLAG_NAMES, FLAGS, type FlagName } from "./flags.ts";

const GROUPS = {
  member: "Member",
  cluster: "Cluster",
  limits: "Limits",
  http: "HTTP and metrics",
  security: "Security",
  log: "Log",
} as const;

/** Introduces the last part of a help text, if that part describes the default in words. */
const DEFAULT_IN_WORDS = "; default: ";

/** All flags with their defaults, one line each, by groups. */
export function flagsHelp(): string {
  const width = Math.max(...FLAG_NAMES.map((name) => name.length)) + 2;
  return Object.entries(GROUPS)
    .map(([group, title]) => {
      const names = FLAG_NAMES.filter((name) => FLAGS[name].group === group);
      return [`${title}:`, ...names.map((name) => `  --${name.padEnd(width)}${descriptionOf(name)}`)].join("\n");
    })
    .join("\n\n");
}

/** Formats a flag's help like that of other commands. An empty or false default is omitted. */
function descriptionOf(name: FlagName): string {
  const [help, fallback = FLAGS[name].default] = FLAGS[name].help.split(DEFAULT_IN_WORDS);
  return fallback === "" || fallback === "false" ? `${help}` : `${help} (default: ${fallback})`;
}
